package testbot

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/internal/testkit/untyped"
)

// Crowd sets many timers for one moment, and answers people meanwhile.
var Crowd = Bot{"crowd", func(p *Process) *botnode.Bot {
	var opts []botnode.Option
	if timeout, err := time.ParseDuration(p.Getenv("CROWDBOT_TIMEOUT")); err == nil {
		opts = append(opts, botnode.Timeout(timeout))
	}
	b := botnode.New()
	botnode.On(b, "talk", talkInCrowd)
	botnode.NewTimer(b, "send", func(c *botnode.Context, channel snowflake.ID) error {
		return c.SendMessage(channel, botnode.Text("%s", reminder(c)))
	}, opts...)
	botnode.NewTimer(b, "announce", func(c *botnode.Context, channel snowflake.ID) error {
		return c.AnnounceIn(channel, dgo.MessageCreate{Content: reminder(c)})
	})
	untyped.Slash(b, dgo.SlashCommandCreate{Name: "work", Description: "Sends two messages, then answers"}, work)
	return b
}}

// reminder is the text of a timer, which shows whether its function has run before.
func reminder(c *botnode.Context) string {
	return fmt.Sprintf("reminder, replayed %v", c.Replayed())
}

func talkInCrowd(c *botnode.Context, e gateway.EventMessageCreate) error {
	word, rest, _ := strings.Cut(e.Content, " ")
	switch word {
	case "!reply":
		return c.Reply("replied " + rest)
	case "!announce":
		return c.Announce("announced " + rest)
	case "!timers":
		return setTimers(c, strings.Fields(rest))
	}
	return nil
}

// setTimers takes a time in Unix milliseconds, and channels. Their timers send and announce in turn.
func setTimers(c *botnode.Context, words []string) error {
	due, err := strconv.ParseInt(words[0], 10, 64)
	if err != nil {
		return err
	}
	for i, word := range words[1:] {
		function := []string{"send", "announce"}[i%2]
		if err := untyped.Timer(function).At(c, time.UnixMilli(due), snowflake.MustParse(word)); err != nil {
			return err
		}
	}
	return nil
}

func work(i *botnode.Interaction) error {
	for _, text := range []string{"first step", "second step"} {
		if err := i.SendMessage(i.Channel().ID(), botnode.Text("%s", text)); err != nil {
			return err
		}
	}
	return i.Reply("worked")
}
