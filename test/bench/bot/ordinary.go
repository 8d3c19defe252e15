package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
)

// watched is a channel, a message and a user that the load never names.
const watched = 1

// ordinary is a bot as most are, and the same as ../discordjs.mjs: four handlers of messages that mostly find
// nothing to do, one each for edits, deletions and reactions, a command, and no filter. It has further handlers of
// messages on top.
func ordinary(further int) *botnode.Bot {
	b := botnode.New()
	botnode.On(b, "prefix", answerPing)
	botnode.On(b, "invites", warnOfInvites)
	botnode.On(b, "words", warnOfWords)
	botnode.On(b, "mentions", answerMention)
	for i := range further {
		botnode.On(b, fmt.Sprintf("further%d", i), warnOfInvites)
	}
	botnode.On(b, "edits", func(c *botnode.Context, e gateway.EventMessageUpdate) error {
		return replyIf(c, strings.Contains(e.Content, "discord.gg/"), "No invites, please.")
	})
	botnode.On(b, "deletions", func(c *botnode.Context, e gateway.EventMessageDelete) error {
		return replyIf(c, e.ChannelID == watched, "A message was deleted.")
	})
	botnode.On(b, "reactions", func(c *botnode.Context, e gateway.EventMessageReactionAdd) error {
		return replyIf(c, e.MessageID == watched, "Thanks for your vote.")
	})
	botnode.Slash(b, "hello", "Answers", func(i *botnode.Interaction, _ struct{}) error {
		return i.Reply("pong")
	})
	return b
}

func replyIf(c *botnode.Context, due bool, text string) error {
	if !due {
		return nil
	}
	return c.Reply(text)
}

func answerPing(c *botnode.Context, e gateway.EventMessageCreate) error {
	n, ok := strings.CutPrefix(e.Content, "!ping ")
	if !ok || e.Author.Bot {
		return nil
	}
	return c.Reply("pong " + n)
}

func warnOfInvites(c *botnode.Context, e gateway.EventMessageCreate) error {
	return replyIf(c, strings.Contains(e.Content, "discord.gg/"), "No invites, please.")
}

func warnOfWords(c *botnode.Context, e gateway.EventMessageCreate) error {
	return replyIf(c, strings.Contains(strings.ToLower(e.Content), "free nitro"), "That looks like a scam.")
}

func answerMention(c *botnode.Context, e gateway.EventMessageCreate) error {
	mentioned := slices.ContainsFunc(e.Mentions, func(u discord.User) bool { return u.ID == watched })
	return replyIf(c, mentioned, "They are away.")
}
