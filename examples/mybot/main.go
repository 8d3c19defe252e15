// Command mybot is the bot of docs/grow.md. It answers "!ping TEXT", and notes in the store why each shard has
// come to its node.
package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
)

func main() {
	bot := botnode.New()
	botnode.On(bot, "ping", func(c *botnode.Context, e gateway.EventMessageCreate) error {
		if text, ok := strings.CutPrefix(e.Content, "!ping "); ok && !e.Author.Bot {
			return c.Reply("pong " + text)
		}
		return nil
	})
	bot.OnStart(func(t *botnode.Task, s botnode.Start) error {
		note := fmt.Sprintf("%s from %q, %v without events", s.Reason, s.From, s.Gap.Round(time.Millisecond))
		return t.Store().Put(fmt.Sprintf("starts/%d", s.Shard), []byte(note))
	})
	bot.Main()
}
