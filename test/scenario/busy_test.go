//go:build unix

package scenario

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestBusyGuild has much going on in one guild while a request takes 100 ms. Nobody
// waits for another's answer.
func TestBusyGuild(t *testing.T) {
	run(t, func(t *testing.T) {
		o := testcluster.Options(1)
		o.Latency, o.Channels = 100*time.Millisecond, 6
		c := threeOf(t, busyBot, o)
		b := &busyGuild{cluster: c, guild: c.Sim.GuildIDs()[0]}
		b.command(t, "quick") // the first one pays for connections

		b.answeredWithin(t, "60 commands in the same second", time.Second, b.commands(t, "quick", 60))
		began := b.requests()
		b.answeredWithin(t, "60 commands that count in one key", time.Second, b.commands(t, "hello", 60))
		b.Counted("greetings", 60)
		t.Logf("%d requests for them", b.requests()-began)
		slow := b.command(t, "slow")
		b.answeredWithin(t, "5 commands behind one of 6 s", time.Second, append(b.commands(t, "quick", 5), slow))
		b.say(t, 1, "!hang")
		b.answeredWithin(t, "5 commands behind a handler that hangs", time.Second, b.commands(t, "quick", 5))
		b.pongsWithin(t, 1500*time.Millisecond, 5, 1)
		b.pongsWithin(t, 2*time.Second, 50, 1, 2, 3, 4, 5)
		b.say(t, 2, "!fail")
		b.pongsWithin(t, 500*time.Millisecond, 1, 2)
	})
}

// TestDeferredAnswerOutlivesItsNode kills a node while it works on a command whose answer
// it has deferred, later than a first answer may come.
func TestDeferredAnswerOutlivesItsNode(t *testing.T) {
	run(t, func(t *testing.T) {
		b := &busyGuild{cluster: threeOf(t, busyBot, testcluster.Options(3))}
		b.guild = b.Sim.GuildIDs()[0]
		owner := b.OwnerOf(b.GuildShard(b.guild))
		b.answeredWithin(t, "the deferral", 3*time.Second, []sim.ID{b.command(t, "slow")})
		time.Sleep(4 * time.Second)
		if b.edits() > 0 {
			t.Error("the answer was there before a node was killed")
		}
		b.Kill9(owner)
		wait.Until(t, "the answer is filled in", func() bool { return b.edits() > 0 })
	})
}

// edits counts the answers that were filled in after they had been deferred.
func (b *busyGuild) edits() (n int) {
	for _, r := range b.Sim.Ledger().Requests() {
		if r.Method == http.MethodPatch && r.Status == http.StatusOK &&
			strings.HasSuffix(r.Path, "/messages/@original") {
			n++
		}
	}
	return n
}

// busyGuild is the guild in which it all happens.
type busyGuild struct {
	*cluster
	guild sim.ID
	said  int
}

func (b *busyGuild) command(t *testing.T, name string) sim.ID {
	t.Helper()
	x, err := b.Sim.Interact(sim.Interact{Guild: b.guild, Name: name})
	must(t, err)
	return x.ID
}

func (b *busyGuild) commands(t *testing.T, name string, n int) (ids []sim.ID) {
	t.Helper()
	for range n {
		ids = append(ids, b.command(t, name))
	}
	return ids
}

// answeredWithin expects a first answer to each interaction within a time.
func (b *busyGuild) answeredWithin(t *testing.T, what string, most time.Duration, ids []sim.ID) {
	t.Helper()
	var last time.Duration
	wait.For(b.T, "every command is answered", func() error {
		last = 0
		for _, r := range b.Sim.Ledger().Interactions() {
			if !slices.Contains(ids, r.ID) {
				continue
			}
			if r.Answered.IsZero() {
				return wait.That(false, "%v is not", r.ID)
			}
			last = max(last, r.Answered.Sub(r.At))
		}
		return nil
	})
	t.Logf("%s: the last answer after %v", what, last.Round(time.Millisecond))
	b.AtMost(what, last, most)
}

func (b *busyGuild) requests() int { return len(b.Sim.Ledger().Requests()) }

func (b *busyGuild) say(t *testing.T, channel int, content string) *sim.Said {
	t.Helper()
	m, err := b.Sim.Say(sim.Say{Guild: b.guild, Channel: b.Sim.TextChannels(b.guild)[channel], Content: content})
	must(t, err)
	return m
}

// pongsWithin has n pings said at once, in the channels in turn, and expects all
// answers within a time.
func (b *busyGuild) pongsWithin(t *testing.T, most time.Duration, n int, channels ...int) {
	t.Helper()
	began := time.Now()
	said := make(map[string]*sim.Said)
	for i := range n {
		b.said++
		text := fmt.Sprint(b.said)
		said["pong "+text] = b.say(t, channels[i%len(channels)], "!ping "+text)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	for text := range said {
		if _, err := b.Sim.Ledger().WaitPosted(ctx, 0,
			func(p sim.Posted) bool { return p.Content == text }); err != nil {
			t.Fatalf("no %q: %v", text, err)
		}
	}
	took := time.Since(began)
	t.Logf("%d pings, the last answer after %v", n, took.Round(time.Millisecond))
	b.AtMost(fmt.Sprint("the last answer to ", n, " pings"), took, most)
}
