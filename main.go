package botnode

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/spf13/cobra"

	"github.com/botnode/botnode/cli"
	"github.com/botnode/botnode/cli/demo"
	"github.com/botnode/botnode/cli/dev"
	"github.com/botnode/botnode/cli/scaffold"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/jsonscan"
	"github.com/botnode/botnode/internal/settings"
	"github.com/botnode/botnode/node"
)

// Main runs botnode's command line with the bot's handlers, and ends the
// process with its exit code. With a nil Bot it is the stock binary, which
// has no handlers but those that `start --builtin` names.
func Main(b *Bot) {
	os.Exit(Run(context.Background(), b, os.Args[1:])) //nolint:revive // it stands for main, in a program of three lines
}

// Run is Main for programs that need to go on afterwards: it returns the exit
// code. args are the command line without the program's name.
func Run(ctx context.Context, b *Bot, args []string) int {
	info, _ := debug.ReadBuildInfo()
	version, library := programVersion(info)
	o := cli.Options{
		Name: programName(), Version: version, Library: library, Args: args, Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr,
	}
	if b != nil {
		o.Programs = []cli.Program{Program(b)}
		o.Extra = append(slices.Clone(b.commands), dev.Command(func() cli.Program { return Program(b) }, nil))
	} else {
		// demo and dev run the built-in bot; `dev --proxy` runs none, since a client is the bot.
		o.Extra = []*cobra.Command{scaffold.Command(Version), demo.Command(), dev.Command(
			func() cli.Program { return Program(pingBot()) },
			func() cli.Program { return cli.Program{Program: node.Program{Intents: discord.IntentsAll}} },
		)}
		o.Builtins = map[string]func() cli.Program{"ping": func() cli.Program { return Program(pingBot()) }}
	}
	return cli.Run(ctx, o)
}

// Program makes a bot into what package cli runs, for programs that put their
// command line together themselves, and for package botnodetest. Each node needs
// a Program of its own; Main and Run make theirs.
func Program(b *Bot) cli.Program {
	rt := newRuntime(b, cli.DefaultBot)
	p := cli.Program{Named: rt.named, Configure: b.settingsFrom, Commands: b.commandNames(), Program: node.Program{
		Intents: b.intents(), Interests: b.interests(), Listening: b.listening(), Handlers: rt, Attach: rt.attach, Lead: rt.lead,
		Schedules: b.allSchedules(), Timers: b.timerFunctions(),
		Caches: b.cachePolicies(), CacheIntents: b.cacheIntents(), OldValues: b.oldValueReaders(),
		OnLive: rt.onLive, OnGone: rt.onGone, Close: rt.close,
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

// Settings has the program's own settings read into v before a node starts: a
// pointer to a struct, whose fields are named by their yaml tags and hold the
// defaults. They come from the section app: of the configuration file, or of the
// bot's own section there, and from the environment, which takes precedence: a field
// log_channel is set by APP_LOG_CHANNEL. A key of the file that v doesn't have
// is an error, and so is a value that doesn't fit.
//
// The field's type decides how a value is read. A string is taken as typed, so 0123
// and 1.10 stay as they are. A number keeps all its digits and may be quoted. A list
// in an environment variable is separated by commas.
//
// These are settings of a process. What all nodes must agree on belongs into
// the [Store].
func (b *Bot) Settings(v any) {
	if t := reflect.TypeOf(v); t == nil || t.Kind() != reflect.Pointer || t.Elem().Kind() != reflect.Struct {
		panic(fmt.Errorf("botnode: settings are read into a pointer to a struct, not into a %T", v))
	}
	b.settings = v
}

func (b *Bot) settingsFrom(app []*ast.MappingValueNode) error {
	return settings.Read(b.settings, app, os.Environ())
}

// pingBot is the built-in bot: it answers "!ping X" with "pong X" in the same
// channel.
func pingBot() *Bot {
	b := New()
	OnRaw(b, "ping", discord.EventMessageCreate, func(c *Context) error {
		raw := c.Raw()
		var content string
		var bot bool
		err := jsonscan.Fields(raw, func(key, val []byte) bool {
			switch string(key) {
			case "content":
				content = jsonscan.String(val)
			case "author":
				bot, _ = jsonscan.Bool(jsonscan.Get(val, "bot"))
			}
			return true
		})
		if err != nil || bot {
			return err
		}
		switch rest, ok := strings.CutPrefix(content, "!ping"); {
		case ok && rest == "":
			return c.Reply("pong")
		case ok && strings.HasPrefix(rest, " "):
			return c.Reply("pong" + rest)
		}
		return nil
	}, Filter(func(raw []byte) bool { return bytes.Contains(raw, []byte("!ping")) }))
	return b
}

// programName is what people type to run this program.
func programName() string {
	if len(os.Args) == 0 {
		return ""
	}
	return strings.TrimSuffix(filepath.Base(os.Args[0]), ".exe")
}
