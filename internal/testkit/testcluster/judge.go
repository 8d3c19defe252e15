//go:build unix

package testcluster

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// Round is what was measured during a stretch of load.
type Round struct {
	// Whole is the longest time in which no shard answered. Worst is the longest time in which a single shard didn't
	// answer. Even a shard that works is silent between two of its pings.
	Whole, Worst time.Duration
	// Slowest is the longest time from a ping to its answer.
	Slowest time.Duration
	// Repeats are answers that only their nonce kept from being doubled.
	Repeats int
}

// Load sends pings for a time, calls during when a third of them are answered, and waits until all are answered.
func (c *Cluster) Load(length time.Duration, during func()) Round {
	c.T.Helper()
	pings := int(length.Seconds() * float64(c.PingRate))
	from := len(c.Sim.Ledger().Posted())
	start := time.Now()
	load := c.Sim.StartLoad(sim.Load{Kind: "ping", Rate: float64(c.PingRate), N: pings})
	c.WaitPosted(from, pings/3)
	during()
	c.Must(load.Wait())
	c.WaitAnswered()
	return c.Measure(start)
}

// While sends pings from half a second before something is done to half a second after, and waits for their answers.
func (c *Cluster) While(during func()) Round {
	c.T.Helper()
	from := len(c.Sim.Ledger().Posted())
	start := time.Now()
	load := c.Sim.StartLoad(sim.Load{Kind: "ping", Rate: float64(c.PingRate)})
	c.WaitPosted(from, c.PingRate/2)
	during()
	c.WaitPosted(len(c.Sim.Ledger().Posted()), c.PingRate/2)
	c.Must(load.Stop())
	c.WaitAnswered()
	return c.Measure(start)
}

// WaitPosted waits until the ledger has n messages at or after the index from.
func (c *Cluster) WaitPosted(from, n int) {
	c.T.Helper()
	c.waitMessage("answers", from, func(sim.Posted) bool {
		n--
		return n <= 0
	})
}

func (c *Cluster) waitMessage(what string, from int, is func(sim.Posted) bool) {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(c.T.Context(), wait.Patience)
	defer cancel()
	if _, err := c.Sim.Ledger().WaitPosted(ctx, from, is); err != nil {
		c.T.Fatalf("waiting for %s: %v", what, err)
	}
}

// WaitAnswered waits until every ping has an answer.
func (c *Cluster) WaitAnswered() {
	c.T.Helper()
	wait.For(c.T, "every ping is answered", func() error {
		left := c.Summary().Unanswered
		return wait.That(len(left) == 0, "not %v", left)
	})
}

// Measure finds the longest silences since start. It counts repeated answers apart, since users don't see them.
func (c *Cluster) Measure(start time.Time) (r Round) {
	c.T.Helper()
	shardOf := map[sim.ID]int{}
	for _, g := range c.Sim.GuildIDs() {
		shard := c.GuildShard(g)
		for _, channel := range c.Sim.TextChannels(g) {
			shardOf[channel] = shard
		}
	}
	worstShard := 0
	worstFrom := start
	last := start
	lastOf := slices.Repeat([]time.Time{start}, c.Sim.Info().Shards)
	for _, p := range c.Sim.Ledger().Posted() {
		if p.At.Before(start) {
			continue
		}
		if p.Deduped {
			r.Repeats++
			continue
		}
		shard := shardOf[p.Channel]
		if silence := p.At.Sub(lastOf[shard]); silence > r.Worst {
			r.Worst = silence
			worstShard = shard
			worstFrom = lastOf[shard]
		}
		r.Whole = max(r.Whole, p.At.Sub(last))
		last = p.At
		lastOf[shard] = p.At
	}
	c.T.Logf("the longest silence: shard %d, for %v from %s", worstShard, r.Worst, worstFrom.UTC().Format(clock))
	r.Slowest = time.Duration(c.Sim.Ledger().SummarySince(start).MaxMS * float64(time.Millisecond))
	return r
}

// GuildShard is the shard of a guild, among as many as Discord recommends.
func (c *Cluster) GuildShard(guild sim.ID) int {
	return int(uint64(guild) >> 22 % uint64(c.Sim.Info().Shards))
}

// Say writes a message in the first channel of a shard's first guild.
func (c *Cluster) Say(shard int, content string) *sim.Said {
	c.T.Helper()
	guilds := c.Sim.GuildIDs()
	guild := guilds[slices.IndexFunc(guilds, func(g sim.ID) bool { return c.GuildShard(g) == shard })]
	m, err := c.Sim.Say(sim.Say{Guild: guild, Content: content})
	c.Must(err)
	return m
}

// Answered waits for a message's answer.
func (c *Cluster) Answered(m *sim.Said, want string) {
	c.T.Helper()
	c.waitMessage(want, 0, func(p sim.Posted) bool {
		return p.Channel == m.Channel && p.Content == want && p.ID > m.ID
	})
}

// Visible returns the bot's messages that begin with a prefix, as users see them.
func (c *Cluster) Visible(prefix string) []sim.Posted {
	return slices.DeleteFunc(c.Sim.Ledger().Posted(), func(p sim.Posted) bool {
		return p.Deduped || !strings.HasPrefix(p.Content, prefix)
	})
}

// Inject makes a fault happen at Discord.
func (c *Cluster) Inject(f sim.Fault) {
	c.T.Helper()
	c.Must(c.Sim.Inject(f))
}

// Summary returns the ledger's summary, with its lists cut to 20 elements.
func (c *Cluster) Summary() sim.Summary {
	s := c.Sim.Ledger().Summary()
	s.Unanswered = s.Unanswered[:min(len(s.Unanswered), 20)]
	s.Duplicated = s.Duplicated[:min(len(s.Duplicated), 20)]
	return s
}

// Intact runs the checks Unharmed, Emptied and SameDigests.
func (c *Cluster) Intact() {
	c.T.Helper()
	c.Unharmed()
	c.Emptied()
	c.SameDigests()
}

// Unharmed asserts what must hold whatever was killed: every ping has exactly one visible answer, and no session was
// started but the first ones.
func (c *Cluster) Unharmed() {
	c.T.Helper()
	c.AnsweredOnce()
	if ids, shards := c.Sim.Ledger().Identifies(), c.Sim.Info().Shards; len(ids) != shards {
		c.T.Errorf("%d IDENTIFYs for %d shards: %+v", len(ids), shards, ids)
	}
	c.OneSessionEach()
}

// AnsweredOnce asserts that every ping has exactly one visible answer.
func (c *Cluster) AnsweredOnce() {
	c.T.Helper()
	if s := c.Summary(); len(s.Unanswered)+len(s.Duplicated)+s.Strays+s.Undeliverable > 0 {
		c.T.Errorf("lost %v, doubled %v, strays %d, undeliverable %d", s.Unanswered, s.Duplicated, s.Strays,
			s.Undeliverable)
	}
}

// HandledOnce asserts that no handler started twice. It would have sent its answer twice, visible or not.
func (c *Cluster) HandledOnce() {
	c.T.Helper()
	if s, pongs := c.Summary(), len(c.Visible("pong ")); pongs != s.Sent || s.Deduped > 0 {
		c.T.Errorf("%d answers for %d pings, and %d made invisible by their nonce", pongs, s.Sent, s.Deduped)
	}
}

// OneSessionEach asserts that each shard has one live, connected session.
func (c *Cluster) OneSessionEach() {
	c.T.Helper()
	wait.For(c.T, "one connected session each", func() error {
		live := c.Sim.LiveSessions()
		connected := !slices.ContainsFunc(live, func(s sim.SessionState) bool { return !s.Connected })
		return wait.That(connected && len(live) == c.Sim.Info().Shards, "%+v", live)
	})
}

// Emptied waits until the journal has no entry without its Done, and asserts that nothing was given up.
func (c *Cluster) Emptied() {
	c.T.Helper()
	wait.For(c.T, "the journal empties", func() error {
		left := 0
		for _, b := range c.Status().Bots {
			if b.DeadLetters > 0 || b.Gaps > 0 {
				c.T.Fatalf("bot %s: %d dead letters, %d gaps", b.Name, b.DeadLetters, b.Gaps)
			}
			left += b.Unacked
		}
		return wait.That(left == 0, "%d entries are left", left)
	})
}

// SameDigests waits until all live nodes have applied the same entry, and compares their digests there.
func (c *Cluster) SameDigests() {
	c.T.Helper()
	wait.For(c.T, "equal digests", func() error {
		byIndex := map[uint64]string{}
		for _, id := range c.Alive() {
			var d api.Digest
			if err := c.Request(http.MethodGet, id, "/v1/digest", nil, &d); err != nil {
				return err
			}
			if other, known := byIndex[d.AppliedIndex]; known && other != d.Digest {
				c.T.Fatalf("digests differ at index %d: %s has %s, another node %s", d.AppliedIndex, id, d.Digest,
					other)
			}
			byIndex[d.AppliedIndex] = d.Digest
		}
		return wait.That(len(byIndex) == 1, "indices differ: %v", byIndex)
	})
}
