package botnode

import (
	"context"
	"fmt"
	"os"
	"reflect"
	"slices"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"github.com/botnode/botnode/cli"
	"github.com/botnode/botnode/cli/dev"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/internal/author/settings"
	"github.com/botnode/botnode/node"
)

// Main runs botnode's command line with the bot's handlers, and ends the process with its exit code.
func (b *Bot) Main() {
	os.Exit(b.Run(context.Background(), os.Args[1:])) //nolint:revive // it stands for the program's main
}

// Run is [Bot.Main] for programs that need to go on afterwards: it returns the exit code. args are the command line
// without the program's name.
func (b *Bot) Run(ctx context.Context, args []string) int {
	o := cli.ProcessOptions(Version, args)
	o.Programs = []cli.Program{Program(b)}
	o.Extra = append(slices.Clone(b.commands), dev.Command(func() cli.Program { return Program(b) }, nil))
	return cli.Run(ctx, o)
}

// Program adapts a bot for package cli. It is for programs that build their own command line, and for package
// botnodetest. Each node needs a Program of its own; Main and Run make theirs.
func Program(b *Bot) cli.Program {
	rt := newRuntime(b, input.DefaultBot)
	p := cli.Program{Named: rt.named, Configure: b.settingsFrom, Commands: b.commandNames(), Program: node.Program{
		Intents: b.intents(), Interests: b.interests(), Listening: b.listening(),
		Handlers: rt, Attach: rt.attach, Lead: rt.lead,
		Schedules: b.allSchedules(), Timers: b.timerFunctions(),
		Caches: b.cachePolicies(), CacheIntents: b.cacheIntents(), OldValues: b.oldValueReaders(),
		OnLive: rt.onLive, OnGone: rt.onGone, Flush: rt.deferrals.Flush, Close: rt.close,
	}}
	rt.addHooks(&p.Program)
	return p
}

// commandNames lists the commands that the bot registers at Discord.
func (b *Bot) commandNames() (names []string) {
	if b.router != nil {
		for _, definition := range b.router.Defined {
			names = append(names, definition.CommandName())
		}
	}
	return names
}

// RegisterCommand adds a command to the program's command line.
func (b *Bot) RegisterCommand(c *cobra.Command) { b.commands = append(b.commands, c) }

// Settings loads the program's own settings into v before a node starts. v is a pointer to a struct, whose fields are
// named by their yaml tags and hold the defaults.
//
// The values come from the section `app:` of the configuration file, which is at the top or in the bot's own section.
// Environment variables take precedence over the file: APP_LOG_CHANNEL sets the field log_channel. A key of the file
// that v doesn't have is an error, and so is a value that doesn't fit its field.
//
// The field's type decides how a value is read. A string is taken as typed, so 0123 and 1.10 stay as they are. A number
// keeps all its digits and may be quoted. A list in an environment variable is separated by commas.
//
// Settings are local to a process. Values that all nodes must agree on belong in the [Store].
func (b *Bot) Settings(v any) {
	if t := reflect.TypeOf(v); t == nil || t.Kind() != reflect.Pointer || t.Elem().Kind() != reflect.Struct {
		panic(fmt.Errorf("botnode: Settings requires a pointer to a struct, got %T", v))
	}
	b.settings = v
}

func (b *Bot) settingsFrom(app *yaml.Node) error {
	return settings.Read(b.settings, app, os.Environ())
}
