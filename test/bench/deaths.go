//go:build linux

package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

const (
	deathRounds = 5
	// deathLoad is longer than the five seconds that Discord wants between two new sessions.
	deathLoad = 6 * time.Second
	// tooLate is when an answer that isn't there is taken for lost.
	tooLate = 2 * time.Second
)

// deaths measures what users see of kill -9 where Discord is a round trip of 50 ms away: of the leader,
// which has the bot's only shard, and of the single process of another library. Both are started again
// at once, as a supervisor does it.
func deaths(ctx context.Context, t *table, bin string) error {
	o := pingOptions()
	o.RoundTrip, o.Latency = 50*time.Millisecond, -1
	return compare(ctx, t, stock(bin, "ping"), libraries, o, func(c *cluster, t column) error { return c.deaths(ctx, t) })
}

func (c *cluster) deaths(ctx context.Context, t column) error {
	if err := c.sim.RunLoad(ctx, sim.Load{Kind: "ping", Rate: 200, Seconds: deathLoad.Seconds()}); err != nil {
		return err
	}
	var silences, slowest []float64
	sent, lost := 0, 0
	for range deathRounds {
		victim, err := c.owner()
		if err != nil {
			return err
		}
		r, err := c.death(ctx, victim)
		if err != nil {
			return fmt.Errorf("%s: %w", t.who, err)
		}
		slowest = append(slowest, ms(r.slowest))
		silences, sent, lost = append(silences, ms(r.silence)), sent+r.sent, lost+r.lost
	}
	t.add("kill -9, Discord 50 ms away: silence", "", "%.0f ms, at most %.0f", median(silences), slices.Max(silences))
	t.add("kill -9, Discord 50 ms away: slowest answer", "230 ms", "%.0f ms, at most %.0f", median(slowest), slices.Max(slowest))
	t.add("kill -9, Discord 50 ms away: messages without an answer", "0", "%d of %d", lost, sent)
	return nil
}

// owner returns the process that has the only shard. A cluster's leader has it.
func (c *cluster) owner() (*proc, error) {
	if len(c.nodes) == 1 {
		return c.nodes[0], nil
	}
	leader := c.leader()
	return leader, c.post(leader, "/v1/shards/0/move", `{"to":"`+leader.id+`"}`)
}

// death is what users have seen of one.
type death struct {
	silence    time.Duration // the longest time between two answers
	slowest    time.Duration // from a message to its answer
	sent, lost int
}

// death ends a process under load.
func (c *cluster) death(ctx context.Context, victim *proc) (d death, err error) {
	led, begun := c.sim.Ledger(), time.Now()
	missed := led.Summary().Undeliverable
	running := c.sim.StartLoad(sim.Load{Kind: "ping", Rate: 200, Seconds: deathLoad.Seconds()})
	select {
	case <-time.After(deathLoad / 4):
	case <-ctx.Done():
		return d, ctx.Err()
	}
	if err := victim.Kill(); err != nil {
		return d, err
	}
	if _, err := victim.restart(); err != nil {
		return d, err
	}
	if err := running.Wait(); err != nil {
		return d, err
	}
	ended := time.Now()
	late, cancel := context.WithTimeout(ctx, tooLate)
	defer cancel()
	_ = led.WaitAnswered(late) // what has no answer then is counted
	var answers []time.Time
	for _, p := range led.Pings() {
		if p.At.Before(begun) {
			continue
		}
		if d.sent++; p.Answered.IsZero() {
			d.lost++
			continue
		}
		answers, d.slowest = append(answers, p.Answered), max(d.slowest, p.Answered.Sub(p.At))
	}
	missed = led.Summary().Undeliverable - missed
	d.sent, d.lost = d.sent+missed, d.lost+missed
	answers = append(answers, ended) // a silence may last beyond the load
	slices.SortFunc(answers, time.Time.Compare)
	for i := 1; i < len(answers); i++ {
		d.silence = max(d.silence, answers[i].Sub(answers[i-1]))
	}
	return d, c.until(ctx, time.Minute, func() bool { return c.whole(victim) })
}

// whole reports whether a process that was started again is ready for the next death.
func (c *cluster) whole(p *proc) bool {
	if len(c.nodes) == 1 {
		return c.heard(1)
	}
	st := c.status(p)
	return st.Health == "ok" && !st.Stale && len(st.Nodes) == len(c.nodes)
}
