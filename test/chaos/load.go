//go:build unix

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/test/tally"
)

const (
	// loadGuilds is the number of guilds over which the messages of a load are spread. The events of one guild are
	// handled in order, so each waits for the commit of the event before it. A few guilds couldn't take so many
	// messages a second.
	loadGuilds = 600
	// loadReplay is how many events of a session Discord keeps for a RESUME. It is enough for a silence of some
	// seconds.
	loadReplay = 100_000
)

// flood is the load of ordinary messages, which a handler counts in the store.
type flood struct {
	r       *run
	n       int // messages in all
	running *sim.Running
	took    time.Duration
}

// begin has the messages come at an even rate for the run's length. The simulator catches up if it falls behind, so the
// number of messages is known from the beginning.
func (fl *flood) begin() {
	fl.n = fl.r.o.flood * int(fl.r.o.length/time.Second)
	fl.running = fl.r.cluster.Sim.StartLoad(sim.Load{Kind: "message", Rate: float64(fl.r.o.flood), N: fl.n})
}

// wait waits for the last message.
func (fl *flood) wait(ctx context.Context) {
	stop := context.AfterFunc(ctx, func() { _ = fl.running.Stop() })
	defer stop()
	if err := fl.running.Wait(); err != nil {
		fl.r.violate("the simulator's load: %v", err)
	}
	fl.took = time.Since(fl.r.started)
}

// awaitBacklog waits until the flood is counted and all other messages are answered, for as long as the cluster makes
// progress. So an answer that the judge then misses is lost, and not merely late.
func (fl *flood) awaitBacklog(ctx context.Context) {
	r := fl.r
	r.result.backlog = fl.n - fl.counted(ctx)
	handled := 0
	progressAt := time.Now()
	for time.Since(progressAt) < drainLimit && sleep(ctx.Done(), 500*time.Millisecond) {
		counted := fl.counted(ctx)
		if now := counted + len(r.cluster.Sim.Ledger().Posted()); now > handled {
			handled = now
			progressAt = time.Now()
		}
		if counted >= fl.n && r.drained(ctx) == nil {
			took := time.Since(r.started)
			r.result.carried = int(float64(fl.n) / took.Seconds())
			r.o.logf("LOAD a backlog of %d messages was worked off in %v; the cluster has carried %d messages/s",
				r.result.backlog, (took - fl.took).Round(time.Second), r.result.carried)
			return
		}
	}
	r.violate("the backlog hasn't shrunk for %v: %d of %d messages are counted", drainLimit, fl.counted(ctx), fl.n)
}

// counted returns how many messages of the flood are counted in the store of the node that is furthest.
func (fl *flood) counted(ctx context.Context) (most int) {
	for _, n := range fl.r.cluster.nodes {
		items, _ := n.client.KVList(ctx, "chatter/") // a node that is still starting has counted nothing
		sum := 0
		for _, item := range items {
			if !strings.HasSuffix(item.Key, "/sum") {
				count, _ := strconv.Atoi(string(item.Value)) // the judge checks each value
				sum += count
			}
		}
		most = max(most, sum)
	}
	return most
}

// want returns the counts and sums that the store must have for each guild. The simulator numbers the messages and goes
// through the guilds in turn.
func (fl *flood) want() map[string]tally.Chatter {
	guilds := fl.r.cluster.Sim.GuildIDs()
	out := map[string]tally.Chatter{}
	for i := range fl.n {
		g := guilds[i%len(guilds)].String()
		c := out[g]
		c.Count++
		c.Sum += i
		out[g] = c
	}
	return out
}

// killEvery makes a schedule that kills the leader, the owner of a shard and a follower in turn. Each victim is started
// again before the next is killed.
func killEvery(seed uint64, period, length time.Duration) (out []fault) {
	rng := rand.New(rand.NewPCG(seed, 1))
	victims := []string{"kill-leader", "kill-owner", "kill-follower"}
	for at := period; at+period/2 <= length; at += period {
		down := time.Duration(rng.Int64N(int64(period / 4)))
		out = append(out, fault{n: len(out) + 1, kind: kindOf(victims[len(out)%len(victims)]), at: at, length: down,
			seed: rng.Uint64()})
	}
	return out
}

// answerTimes returns how long it took from each message to its answer, sorted.
func (b *books) answerTimes(posted []sim.Posted) (out []time.Duration) {
	at := map[int]time.Time{}
	b.mu.Lock()
	for _, m := range b.said {
		at[m.n] = m.at
	}
	b.mu.Unlock()
	for _, p := range posted {
		if n, ok := counted(p); ok {
			out = append(out, p.At.Sub(at[n]))
		}
	}
	slices.Sort(out)
	return out
}

// figures describes the load and its answer times in one line.
func (fl *flood) figures() string {
	d := fl.r.books.answerTimes(fl.r.cluster.Sim.Ledger().Posted())
	if len(d) == 0 {
		return strconv.Itoa(fl.n) + " messages counted, none answered"
	}
	ms := func(i int) int64 { return d[i].Milliseconds() }
	return fmt.Sprintf("%d messages counted, the last said after %v (%.0f/s); %d others answered: p50 %d ms, "+
		"p99 %d ms, p99.9 %d ms, most %d ms after they were said",
		fl.n, fl.took.Round(time.Millisecond), float64(fl.n)/fl.took.Seconds(), len(d), ms(len(d)/2),
		ms(len(d)*99/100), ms(len(d)*999/1000), ms(len(d)-1))
}
