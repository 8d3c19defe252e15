package botnode

import (
	"bytes"
	"context"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/cli"
	"github.com/botnode/botnode/cli/demo"
	"github.com/botnode/botnode/cli/dev"
	"github.com/botnode/botnode/cli/scaffold"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/jsonscan"
	"github.com/botnode/botnode/node"
)

// Main is [Bot.Main]. With a nil Bot it is the main function of the stock binary, which has the commands demo and new,
// and no handlers except those that `start --builtin` names. A program that calls Bot.Main instead doesn't link those
// commands and handlers.
//
// Deprecated: Use [Bot.Main].
func Main(b *Bot) {
	os.Exit(Run(context.Background(), b, os.Args[1:])) //nolint:revive // it stands for the program's main
}

// Run is [Bot.Run], or with a nil Bot the command line of the stock binary.
//
// Deprecated: Use [Bot.Run].
func Run(ctx context.Context, b *Bot, args []string) int {
	if b != nil {
		return b.Run(ctx, args)
	}
	ping := func() cli.Program { return Program(pingBot()) }
	// `dev --proxy` runs no handlers, since a client is the bot.
	noHandlers := func() cli.Program { return cli.Program{Program: node.Program{Intents: discord.IntentsAll}} }
	o := cliOptions(args)
	o.Extra = []*cobra.Command{scaffold.Command(Version), demo.Command(), dev.Command(ping, noHandlers)}
	o.Builtins = map[string]func() cli.Program{"ping": ping}
	return cli.Run(ctx, o)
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
