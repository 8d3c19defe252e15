//go:build unix

package integration

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
)

// within is how long something may take: by itself in the long form, and more where
// other tests have the machine, too.
func within(d time.Duration) time.Duration {
	if long() {
		return d
	}
	return 5 * d / 2
}

// TestBusyGuild has much going on in one guild while a request takes 100 ms. Nobody
// waits for another's answer.
func TestBusyGuild(t *testing.T) {
	o := simOptions(1)
	o.Latency, o.Channels = 100*time.Millisecond, 6
	c := botsWith(t, program(t, "./test/integration/busybot"), o)
	b := &busyGuild{cluster: c, guild: c.sim.GuildIDs()[0]}
	b.command(t, "quick") // the first one pays for connections

	t.Run("60 commands in the same second", func(t *testing.T) {
		b.answeredWithin(t, within(time.Second), b.commands(t, "quick", 60))
	})
	t.Run("60 commands that count in one key", func(t *testing.T) {
		began := b.requests()
		b.answeredWithin(t, within(time.Second), b.commands(t, "hello", 60))
		b.countedTo(t, 60)
		t.Logf("%d requests for them", b.requests()-began)
	})
	t.Run("5 commands behind one that takes 6 s", func(t *testing.T) {
		slow := b.command(t, "slow")
		b.answeredWithin(t, within(time.Second), append(b.commands(t, "quick", 5), slow))
	})
	t.Run("a handler that hangs", func(t *testing.T) {
		b.say(t, 1, "!hang")
		b.answeredWithin(t, within(time.Second), b.commands(t, "quick", 5))
		b.pongsWithin(t, within(1500*time.Millisecond), 5, 1)
	})
	t.Run("50 pings over 5 channels", func(t *testing.T) {
		b.pongsWithin(t, within(2*time.Second), 50, 1, 2, 3, 4, 5)
	})
	t.Run("an event that fails", func(t *testing.T) {
		b.say(t, 2, "!fail")
		b.pongsWithin(t, within(500*time.Millisecond), 1, 2)
	})
}

// TestDeferredAnswerOutlivesItsNode kills a node while it works on a command whose answer
// it has deferred, later than a first answer may come.
func TestDeferredAnswerOutlivesItsNode(t *testing.T) {
	parallel(t)
	b := &busyGuild{cluster: botsOf(t, program(t, "./test/integration/busybot"))}
	b.guild = b.sim.GuildIDs()[0]
	owner := b.OwnerOf(int(uint64(b.guild) >> 22 % uint64(b.sim.Info().Shards)))
	began, killed := time.Now(), false
	b.answeredWithin(t, 3*time.Second, []sim.ID{b.command(t, "slow")})
	b.poll("the answer is filled in", 30*time.Second, func() error {
		if !killed && time.Since(began) > 4*time.Second {
			killed = true
			b.Kill9(owner)
		}
		return yes(b.edits() > 0, "not yet")
	})
	if !killed {
		t.Error("the answer was there before a node was killed")
	}
}

// edits counts the answers that were filled in after they had been deferred.
func (b *busyGuild) edits() (n int) {
	for _, r := range b.sim.Ledger().Requests() {
		if r.Method == http.MethodPatch && r.Status == http.StatusOK && strings.HasSuffix(r.Path, "/messages/@original") {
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
	x, err := b.sim.Interact(sim.Interact{Guild: b.guild, Name: name})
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
func (b *busyGuild) answeredWithin(t *testing.T, most time.Duration, ids []sim.ID) {
	t.Helper()
	var last time.Duration
	b.poll("every command is answered", 30*time.Second, func() error {
		last = 0
		for _, r := range b.sim.Ledger().Interactions() {
			if !slices.Contains(ids, r.ID) {
				continue
			}
			if r.Answered.IsZero() {
				return yes(false, "%v is not", r.ID)
			}
			last = max(last, r.Answered.Sub(r.At))
		}
		return nil
	})
	t.Logf("%d commands, the last answer after %v", len(ids), last.Round(time.Millisecond))
	if last > most {
		t.Errorf("the last of %d commands was answered after %v, want %v", len(ids), last, most)
	}
}

func (b *busyGuild) requests() int { return len(b.sim.Ledger().Requests()) }

// countedTo expects the counter of greetings at n.
func (b *busyGuild) countedTo(t *testing.T, n int) {
	t.Helper()
	var item api.KVItem
	b.poll("the counter", 10*time.Second, func() error {
		if err := b.request(http.MethodGet, "joe", "/v1/kv/greetings", nil, &item); err != nil {
			return err
		}
		return yes(string(item.Value) == strconv.Itoa(n), "it is %s, want %d", item.Value, n)
	})
}

func (b *busyGuild) say(t *testing.T, channel int, content string) *sim.Said {
	t.Helper()
	m, err := b.sim.Say(sim.Say{Guild: b.guild, Channel: b.sim.TextChannels(b.guild)[channel], Content: content})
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
		if _, err := b.sim.Ledger().WaitPosted(ctx, 0, func(p sim.Posted) bool { return p.Content == text }); err != nil {
			t.Fatalf("no %q: %v", text, err)
		}
	}
	took := time.Since(began)
	t.Logf("%d pings, the last answer after %v", n, took.Round(time.Millisecond))
	if took > most {
		t.Errorf("the last of %d pings was answered after %v, want %v", n, took, most)
	}
}
