package author

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	disgorest "github.com/disgoorg/disgo/rest"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/untyped"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
)

// nowhere is a channel that Discord doesn't have.
const nowhere = 404

func TestWhatIsNotRetried(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		refused := func(c *botnode.Context) error {
			err := c.SendMessage(nowhere, botnode.Text("hello"))
			if !disgorest.IsJSONErrorCode(err, disgorest.JSONErrorCodeUnknownChannel) || !botnode.Refused(err) {
				t.Errorf("Send returns %v", err)
			}
			return err
		}
		final := func(*botnode.Context) error { return botnode.Final(errors.New("no")) }
		twice := []botnode.Option{botnode.Retries(2, time.Millisecond)}
		cases := map[string]*struct {
			run  botnode.HandlerFunc
			opts []botnode.Option
			want int32
			runs atomic.Int32
		}{
			"refused":          {run: refused, want: 1},
			"invalid":          {run: func(c *botnode.Context) error { return c.Reply("") }, want: 1},
			"refused, retries": {run: refused, opts: twice, want: 3},
			"final, retries":   {run: final, opts: twice, want: 1},
		}
		tb := simbot.Start(t, func() *botnode.Bot {
			b := botnode.New()
			for name, c := range cases {
				botnode.OnRaw(b, name, "GUILD_MEMBER_ADD", func(ctx *botnode.Context) error {
					c.runs.Add(1)
					return c.run(ctx)
				}, c.opts...)
			}
			return b
		})
		tb.Emit("GUILD_MEMBER_ADD", map[string]any{
			"guild_id": tb.GuildIDs()[0], "channel_id": tb.ChannelIDs(tb.GuildIDs()[0])[0], "user": map[string]any{"id": "7"},
		})
		if letters := tb.DeadLetters(); len(letters) == 0 {
			t.Error("nothing is kept")
		}
		for name, c := range cases {
			if got := c.runs.Load(); got != c.want {
				t.Errorf("%s: %d runs, want %d", name, got, c.want)
			}
		}
	})
}

// TestRefusedQuestionEndsUnanswered: the user writes before Discord has refused the question.
func TestRefusedQuestionEndsUnanswered(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var committed atomic.Bool
		tb := simbot.Start(t, func() *botnode.Bot {
			b := botnode.New()
			botnode.Slash(b, "order", "Orders", func(i *botnode.Interaction, _ struct{}) error {
				q := botnode.Question{Message: dgo.MessageCreate{Content: "How many?"}, Within: time.Hour}
				return errors.Join(i.Reply("asking"), untyped.Timer("committed").After(i, 0, 0), i.Context.Ask("count", q, 0))
			})
			botnode.NewTimer(b, "committed", func(*botnode.Context, int) error {
				committed.Store(true)
				return nil
			})
			botnode.OnAnswer(b, "count", func(c *botnode.Context, _ int, a botnode.Answer) error {
				return c.KV().Add(fmt.Sprint("unanswered ", a.TimedOut()), 1)
			})
			return b
		}, botnodetest.Latency(300*time.Millisecond))
		guild := tb.GuildIDs()[0]
		channel, user := tb.ChannelIDs(guild)[0], tb.Users(guild)[0]
		tb.Deny(channel, dgo.PermissionSendMessages)
		user.In(channel).Command("order", nil)
		tb.Wait("the question is committed", committed.Load)
		user.In(channel).Say("nice weather")
		letters := tb.DeadLetters()
		if ended, answered := tb.KV("unanswered true"), tb.KV("unanswered false"); ended != "1" || answered != "" ||
			len(letters) != 1 {
			t.Errorf("ended %q, answered %q, letters %q", ended, answered, letters)
		}
	})
}

// logBot announces each message in the channel that the message names.
func logBot(told func(*botnode.Context, botnode.Refusal) error) *botnode.Bot {
	b := botnode.New()
	botnode.On(b, "log", func(c *botnode.Context, e gateway.EventMessageCreate) error {
		channel, err := snowflake.Parse(e.Content)
		if err != nil {
			return nil
		}
		return c.AnnounceIn(channel, dgo.MessageCreate{Content: "logged " + strings.Repeat(".", 1900)})
	})
	b.OnRefused(told)
	return b
}

func TestDeletedLogChannelIsNoProblem(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const messages = 500 // their letters are larger than the backlog may be
		var told atomic.Int32
		c := start(t, just(logBot(func(c *botnode.Context, r botnode.Refusal) error {
			if r.Code != disgorest.JSONErrorCodeUnknownChannel || r.Channel == 0 || r.Message == nil || c.Origin().Guild == 0 {
				t.Errorf("told %+v in guild %d", r, c.Origin().Guild)
			}
			if told.Add(1) > 1 {
				return nil
			}
			return c.AnnounceIn(r.Channel, *r.Message) // is refused too, and not told
		})), setup{tune: func(o *node.Options) { o.MaxBacklog = 1 << 20 }})
		s := c.sim
		channels := s.TextChannels(s.GuildIDs()[0])
		chat, log := channels[0], channels[1]
		must(t, s.DeleteChannel(log))
		for range messages {
			c.say(sim.Say{Channel: chat, Content: log.String()})
		}
		var st api.Status
		wait.Until(t, "all are given up", func() bool {
			st = c.status()
			return len(st.Bots) == 1 && st.Bots[0].Refused > messages && st.Bots[0].Unacked == 0
		})
		b := st.Bots[0]
		if b.Refused != messages+1 || b.DeadLetters != 0 || b.Backlog.Bytes != 0 || told.Load() != messages {
			t.Errorf("told %d times; %+v", told.Load(), b)
		}
		for _, p := range st.Problems {
			if p.Code == "dead_letters" || strings.HasPrefix(p.Code, "backlog") {
				t.Errorf("a problem: %+v", p)
			}
		}
		asked := answered(s, http.StatusNotFound)
		if asked > rest.PauseAfter+8 { // eight pauses last over four minutes
			t.Errorf("the channel was asked %d times", asked)
		}
	})
}

// TestPausedChannelIsAskedWhenPermissionsChange also retries a refused announcement.
func TestPausedChannelIsAskedWhenPermissionsChange(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		for _, where := range []string{"channel", "role"} {
			c := start(t, just(logBot(func(*botnode.Context, botnode.Refusal) error { return nil })), setup{})
			s := c.sim
			guild := s.GuildIDs()[0]
			chat, log := s.TextChannels(guild)[0], s.TextChannels(guild)[1]
			target := map[string]sim.ID{"channel": log, "role": guild}[where]
			message := sim.Say{User: s.Members(guild)[0], Channel: chat, Content: log.String()}
			must(t, s.Deny(sim.BotID, target, sim.Permissions(dgo.PermissionSendMessages)))
			said := 0
			wait.Until(t, "the pause has grown", func() bool {
				c.say(message)
				said++
				wait.Until(t, "it is given up", func() bool { return len(c.deadLetters()) == said })
				return answered(s, http.StatusForbidden) >= rest.PauseAfter+2
			})
			must(t, s.Allow(sim.BotID, target, sim.Permissions(dgo.PermissionSendMessages)))
			c.say(message)
			wait.Until(t, "the new message is logged", func() bool { return len(s.History(log)) == 1 })
			retry := &fsm.ResolveDeadLetter{Bot: "default", Pos: c.deadLetters()[0].Entry.Pos, Retry: true}
			_, err := c.Node("joe").Command(c.ctx, retry)
			must(t, err)
			wait.Until(t, "the old one is logged", func() bool { return len(s.History(log)) == 2 })
		}
	})
}

func TestClosedDMsCostOneRequestEach(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, func() *botnode.Bot {
			b := botnode.New()
			botnode.NewTimer(b, "remind", func(c *botnode.Context, user snowflake.ID) error {
				client, err := c.REST()
				if err != nil {
					return err
				}
				dm, err := client.CreateDMChannel(user)
				if err != nil {
					return err
				}
				return c.SendMessage(dm.ID(), botnode.Text("tea"))
			})
			botnode.On(b, "set", func(c *botnode.Context, e gateway.EventMessageCreate) error {
				return untyped.Timer("remind").After(c, 0, e.Author.ID)
			})
			b.OnRefused(func(c *botnode.Context, r botnode.Refusal) error {
				return c.KV().Add(fmt.Sprint(r.Handler, r.Code), 1)
			})
			return b
		})
		guild := tb.GuildIDs()[0]
		users := tb.Users(guild)
		for _, user := range users {
			user.CloseDMs()
			user.In(tb.ChannelIDs(guild)[0]).Say("remind me")
		}
		letters, requests := tb.DeadLetters(), answered(tb.Discord(), http.StatusForbidden)
		if told := tb.KV("remind50007"); requests != len(users) || len(letters) != len(users) ||
			told != fmt.Sprint(len(users)) {
			t.Errorf("%d users: %d requests, %d letters, told %s times", len(users), requests, len(letters), told)
		}
	})
}
