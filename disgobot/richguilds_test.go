package disgobot

import (
	"bytes"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/disgoorg/disgo/bot"
	"github.com/disgoorg/disgo/events"
	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/testkit/richguilds"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// notes collects what listeners and handlers have seen.
type notes struct {
	mu   sync.Mutex
	seen []string
}

func (n *notes) add(format string, args ...any) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.seen = append(n.seen, fmt.Sprintf(format, args...))
}

// noting is a bot with disgo's listeners and with handlers of its own.
func noting(t *testing.T, n *notes) *botnode.Bot {
	b := botnode.New()
	listener := bot.NewListenerFunc(func(event bot.Event) {
		switch e := event.(type) {
		case *events.GuildMessagePollVoteAdd:
			n.add("a listener's vote has an answer: %v", e.AnswerID > 0)
		case *events.GuildMessagePollVoteRemove:
			n.add("a listener's removed vote has an answer: %v", e.AnswerID > 0)
		case *events.GuildJoin:
			for role := range e.Client().Caches.Roles(e.GuildID) {
				n.add("%s is for boosters: %v", role.Name, role.Tags != nil && role.Tags.PremiumSubscriber)
			}
		case *events.StageInstanceUpdate:
			n.add("the old stage has its guild: %v", e.OldStageInstance.GuildID == e.StageInstance.GuildID)
		case *events.GuildScheduledEventUpdate:
			n.add("the old event has its guild: %v", e.OldGuildScheduled.GuildID == e.GuildScheduled.GuildID)
		case *events.EmojiCreate, *events.EmojiUpdate, *events.EmojiDelete,
			*events.StickerCreate, *events.StickerUpdate, *events.StickerDelete:
			n.add("%T", e)
		case *events.ThreadHide:
			n.add("a thread of %d is hidden", e.ParentID)
		case *events.SelfUpdate:
			n.add("%s is now %s", e.OldSelfUser.Username, e.SelfUser.Username)
		}
	})
	intents := bot.WithGatewayConfigOpts(gateway.WithIntents(gateway.Intents(discord.IntentsAll)))
	if _, err := New(b, "", intents, noLimiter, bot.WithEventListeners(listener)); err != nil {
		t.Fatal(err)
	}
	botnode.On(b, "vote", func(_ *botnode.Context, e gateway.EventMessagePollVoteAdd) error {
		n.add("a handler's vote has an answer: %v", e.AnswerID > 0)
		return nil
	})
	botnode.On(b, "resumed", func(*botnode.Context, gateway.EventResumed) error {
		n.add("resumed")
		return nil
	})
	return b
}

// TestRichGuildsReachTheListeners sends the rich guilds and all their events. Then it moves the shard.
func TestRichGuildsReachTheListeners(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var n notes
		tb := simbot.Start(t, func() *botnode.Bot { return noting(t, &n) }, botnodetest.Nodes(2))
		var all []richguilds.Event
		for _, guild := range richguilds.Before() {
			all = append(all, richguilds.AsSent(guild, discord.IntentsAll, 250))
		}
		renamed := richguilds.Event{Type: discord.EventUserUpdate, Data: fmt.Appendf(nil,
			`{"id":"%d","username":"renamed"}`, tb.Bot().ID)}
		for _, e := range slices.Concat(all, richguilds.Events(), richguilds.Later(), []richguilds.Event{renamed}) {
			e.Data = bytes.ReplaceAll(e.Data, []byte(richguilds.Self), []byte(tb.Bot().ID.String()))
			// The simulator only routes an event by the guild that it is given.
			if sessions, err := tb.Discord().Dispatch(tb.Discord().GuildIDs()[0], e.Type, e.Data); sessions != 1 {
				t.Fatalf("%s has reached %d sessions: %v", e.Type, sessions, err)
			}
			tb.Settle()
		}
		tb.MoveShard(0, tb.Nodes()[0])
		tb.MoveShard(0, tb.Nodes()[1])
		tb.Settle()
		if letters := tb.DeadLetters(); len(letters) > 0 {
			t.Errorf("dead letters: %q", letters)
		}
		for _, want := range []string{
			"a listener's vote has an answer: true", "a listener's removed vote has an answer: true",
			"a handler's vote has an answer: true", "booster is for boosters: true", "patron is for boosters: false",
			"the old stage has its guild: true", "the old event has its guild: true", "simbot is now renamed", "resumed",
			"a thread of 1480898014573756845 is hidden",
			"*events.EmojiCreate", "*events.EmojiDelete", "*events.StickerCreate", "*events.StickerDelete",
		} {
			if !slices.Contains(n.seen, want) {
				t.Errorf("nothing has seen: %s", want)
			}
		}
	})
}
