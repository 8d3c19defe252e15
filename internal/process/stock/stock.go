// Package stock is the stock binary's command line. It has the commands demo and new, and no handlers except those that
// `start --builtin` names. A bot's own binary links none of that.
package stock

import (
	"bytes"
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/cli"
	"github.com/botnode/botnode/cli/demo"
	"github.com/botnode/botnode/cli/dev"
	"github.com/botnode/botnode/cli/scaffold"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/node"
)

// Run runs the command line, and returns its exit code. args are the arguments without the program's name.
func Run(ctx context.Context, args []string) int {
	ping := func() cli.Program { return botnode.Program(pingBot()) }
	// `dev --proxy` runs no handlers, since a client is the bot.
	noHandlers := func() cli.Program { return cli.Program{Program: node.Program{Intents: discord.IntentsAll}} }
	o := cli.ProcessOptions(botnode.Version, args)
	o.Extra = []*cobra.Command{scaffold.Command(botnode.Version), demo.Command(), dev.Command(ping, noHandlers)}
	o.Builtins = map[string]func() cli.Program{"ping": ping}
	return cli.Run(ctx, o)
}

// pingBot is the built-in bot: it answers "!ping X" with "pong X" in the same
// channel.
func pingBot() *botnode.Bot {
	b := botnode.New()
	botnode.OnRaw(b, "ping", discord.EventMessageCreate, func(c *botnode.Context) error {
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
	}, botnode.Filter(func(raw []byte) bool { return bytes.Contains(raw, []byte("!ping")) }))
	return b
}
