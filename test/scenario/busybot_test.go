//go:build unix

package scenario

import (
	"fmt"
	"time"

	"github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/untyped"
)

// busyBot has commands that answer at once and one that takes long, beside the misdeeds of testbot.Talk.
var busyBot = testbot.Bot{Name: "busy", New: func(p *testbot.Process) *botnode.Bot {
	b := testbot.Talk.New(p)
	botnode.Slash(b, "hello", "Be greeted", func(i *botnode.Interaction, _ struct{}) error {
		n, err := i.KV().Increment("greetings", 1)
		if err != nil {
			return err
		}
		return i.Reply(fmt.Sprintf("hello, greeting number %d", n))
	})
	botnode.Slash(b, "quick", "An answer", func(i *botnode.Interaction, _ struct{}) error {
		return i.Reply("done")
	})
	untyped.Slash(b, discord.SlashCommandCreate{Name: "slow", Description: "An answer after six seconds"}, slow)
	return b
}}

func slow(i *botnode.Interaction) error {
	if err := i.Defer(false); err != nil {
		return err
	}
	select {
	case <-time.After(6 * time.Second):
	case <-i.Done():
		return i.Err()
	}
	content := "done"
	_, err := i.Edit(discord.MessageUpdate{Content: &content})
	return err
}
