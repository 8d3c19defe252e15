package author

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	disgorest "github.com/disgoorg/disgo/rest"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

var errOnce = errors.New("the database is down")

// ticketRun is one run of the command /ticket. n counts the runs from 1.
type ticketRun struct {
	*botnode.Interaction
	api disgorest.Rest
	n   int32
}

func (r ticketRun) channel(name string) (snowflake.ID, error) {
	c, err := r.api.CreateGuildChannel(*r.GuildID(), dgo.GuildTextChannelCreate{Name: name})
	if err != nil {
		return 0, err
	}
	return c.ID(), nil
}

// failsIn returns errOnce in the first n runs.
func (r ticketRun) failsIn(n int32) error {
	if r.n <= n {
		return errOnce
	}
	return nil
}

// startTickets runs a bot whose /ticket is run. Discord forgets its nonces at once.
func startTickets(
	t *testing.T, change func(*botnode.Bot), run func(ticketRun) error, opts ...botnodetest.Option,
) *botnodetest.Cluster {
	t.Helper()
	var runs atomic.Int32
	return simbot.Start(t, func() *botnode.Bot {
		b := botnode.New()
		botnode.Slash(b, "ticket", "Opens one", func(i *botnode.Interaction, _ struct{}) error {
			api, err := i.REST()
			if err != nil {
				return err
			}
			if err := i.Defer(false); err != nil {
				return err
			}
			return run(ticketRun{i, api, runs.Add(1)})
		})
		if change != nil {
			change(b)
		}
		return b
	}, append([]botnodetest.Option{noncesFor(time.Nanosecond)}, opts...)...)
}

func noncesFor(d time.Duration) botnodetest.Option {
	return botnodetest.Discord(func(o *sim.Options) { o.NonceWindow = d })
}

// posts counts the POSTs that Discord got, by bucket.
func posts(tb *botnodetest.Cluster) map[string]int {
	tb.Settle()
	got := map[string]int{}
	for _, r := range tb.Discord().Ledger().Requests() {
		if r.Method == "POST" {
			got[r.Bucket]++
		}
	}
	return got
}

func TestLaterRunsGetTheFirstAnswers(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var mu sync.Mutex
		var seen []string
		tb := startTickets(t, nil, func(r ticketRun) error {
			channel, err := r.channel(fmt.Sprint("ticket-", r.n))
			if err != nil {
				return err
			}
			second, err1 := r.channel("second")
			role, err2 := r.api.CreateRole(*r.GuildID(), dgo.RoleCreate{Name: "helper"})
			thread, err3 := r.api.CreateThread(channel, dgo.GuildPublicThreadCreate{Name: "notes"})
			invite, err4 := r.api.CreateInvite(channel, dgo.InviteCreate{})
			note, err5 := r.FollowUp(dgo.MessageCreate{Content: "opened"})
			hello, err6 := r.api.CreateMessage(channel, dgo.MessageCreate{Content: "hello"})
			_, err7 := r.api.CreateDMChannel(r.User().ID)
			if err := errors.Join(err1, err2, err3, err4, err5, err6, err7); err != nil || second == channel {
				t.Errorf("run %d: channels %v and %v, %v", r.n, channel, second, err)
				return nil
			}
			mu.Lock()
			defer mu.Unlock()
			seen = append(seen, fmt.Sprint(channel, second, role.ID, thread.ID(), invite.Code, note.ID, hello.ID))
			return r.failsIn(2)
		}, botnodetest.Discord(func(o *sim.Options) { o.NoEcho = true }))
		tb.Command("ticket", nil)
		got := fmt.Sprint(posts(tb))
		want := fmt.Sprint(map[string]int{
			"interactions.callback": 1, "guilds.channels": 2, "roles.create": 1, "threads.create": 1,
			"channels.invites": 1,
			"webhooks.execute": 1, "messages.create": 1, "users.channels": 3,
		})
		mu.Lock()
		defer mu.Unlock()
		if got != want || len(seen) != 3 || len(slices.Compact(slices.Clone(seen))) != 1 {
			t.Errorf("Discord got %s, want %s; the runs got %q", got, want, seen)
		}
	})
}

func TestHowOftenAChannelIsCreated(t *testing.T) {
	once := func(r ticketRun) error {
		_, err := r.channel("ticket")
		return errors.Join(err, r.failsIn(1))
	}
	for name, c := range map[string]struct {
		change func(*botnode.Bot)
		fault  bool // Discord refuses the first
		run    func(ticketRun) error
		want   int
	}{
		"once":           {run: once, want: 1},
		"ResendRequests": {run: once, change: func(b *botnode.Bot) { b.ResendRequests = true }, want: 2},
		"a refusal":      {run: once, fault: true, want: 2},
		"a panic": {want: 1, run: func(r ticketRun) error {
			if err := once(r); err != nil {
				panic(err)
			}
			return nil
		}},
		"the handler's own retry": {fault: true, want: 2, run: func(r ticketRun) error {
			if _, err := r.channel("ticket"); err == nil {
				return nil
			}
			return once(r)
		}},
		"keys, and a run that skips one": {want: 2, run: func(r ticketRun) error {
			name := []string{"a", "b", "a"}[r.n-1]
			_, err := r.api.CreateGuildChannel(*r.GuildID(), dgo.GuildTextChannelCreate{Name: name}, r.RequestKey(name))
			return errors.Join(err, r.failsIn(2))
		}},
		"deleted": {want: 3, run: func(r ticketRun) error {
			channel, err := r.channel("ticket")
			if err != nil || r.n > 2 {
				return errors.Join(err, r.failsIn(3), r.SendMessage(channel, botnode.Text("hello")))
			}
			return errors.Join(errOnce, r.api.DeleteChannel(channel))
		}},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			tb := startTickets(t, c.change, c.run)
			if c.fault {
				must(t, tb.Discord().Inject(sim.Fault{Kind: "rest_error", Bucket: "guilds.channels"}))
			}
			tb.Command("ticket", nil)
			if got := posts(tb); got["guilds.channels"] != c.want || got["messages.create"] > 1 {
				t.Errorf("Discord got %v, want %d channels", got, c.want)
			}
		})
	}
}

func TestAnswersAreRememberedBeyondADeath(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		created := make(chan snowflake.ID, 1)
		tb := startTickets(t, nil, func(r ticketRun) error {
			channel, err := r.channel("ticket")
			if err == nil {
				_, err = r.FollowUp(dgo.MessageCreate{Content: "opened"})
			}
			if err == nil && r.n == 1 {
				created <- channel
				<-r.Done()
			}
			return errors.Join(err, r.KV().Put("ticket", []byte(channel.String())))
		}, botnodetest.Nodes(3))
		tb.Command("ticket", nil)
		tb.Wait("the channel is created", func() bool { return len(created) > 0 })
		tb.Kill(tb.Owner(0))
		got, channel := posts(tb), <-created
		if got["guilds.channels"] != 1 || got["webhooks.execute"] != 1 || tb.KV("ticket") != channel.String() {
			t.Errorf("Discord got %v; the store has %q of channel %v", got, tb.KV("ticket"), channel)
		}
	})
}

func TestAnswerOfALaterRunFillsInTheDeferral(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var runs atomic.Int32
		tb := simbot.Start(t, func() *botnode.Bot {
			b := botnode.New()
			botnode.Slash(b, "work", "Works", func(i *botnode.Interaction, _ struct{}) error {
				if runs.Add(1) == 1 {
					return errors.Join(i.Defer(false), errOnce)
				}
				return i.Reply("done")
			})
			return b
		})
		tb.Command("work", nil).Expect("done")
	})
}

// TestDeletedMessageIsSentAgain has Discord keep its nonces, and refuse those of deleted messages.
func TestDeletedMessageIsSentAgain(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var runs atomic.Int32
		tb := simbot.Start(t, func() *botnode.Bot {
			b := botnode.New()
			botnode.Slash(b, "work", "Works", func(i *botnode.Interaction, _ struct{}) error {
				api, _ := i.REST()
				m, err := api.CreateMessage(i.Channel().ID(), dgo.MessageCreate{Content: "working"})
				if err == nil {
					err = api.DeleteMessage(m.ChannelID, m.ID)
				}
				if err == nil && runs.Add(1) == 1 {
					err = errOnce
				}
				if err != nil {
					return err
				}
				return i.Announce("done")
			})
			return b
		})
		tb.Command("work", nil).Expect("done")
	})
}

// TestGatewaySettlesAMessage: Discord creates the announcement, but answers nothing but 502.
func TestGatewaySettlesAMessage(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := startTickets(t, nil, func(r ticketRun) error {
			return r.AnnounceIn(r.Channel().ID(), dgo.MessageCreate{Content: "news"})
		}, noncesFor(time.Hour))
		fault := sim.Fault{Kind: "rest_error", Bucket: "messages.create", After: true, Count: 100}
		must(t, tb.Discord().Inject(fault))
		channel := tb.ChannelIDs(tb.GuildIDs()[0])[0]
		tb.Command("ticket", nil)
		tb.Settle()
		if shown := newsIn(tb, channel); shown != 1 || len(tb.DeadLetters()) > 0 {
			t.Errorf("shown %d times; dead letters %q", shown, tb.DeadLetters())
		}
	})
}

func newsIn(tb *botnodetest.Cluster, channel botnodetest.ID) int {
	return strings.Count(strings.Join(tb.History(channel), " "), "news")
}
