//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/netlab"
)

const (
	farRoundTrip   = 30 * time.Millisecond
	failoverRounds = 3
	// settling is how long after the kill of the worker's node a command is measured.
	settling = 20 * time.Second
	// provenAfter is how long a worker serves before a kill, so that its end isn't taken for a failed start.
	provenAfter = 5 * time.Second
)

// failovers measures one binary. Each slice has an element for each round.
type failovers struct {
	// turn is held while the cluster is busy. Two clusters share it, so that one works while the other settles.
	turn *sync.Mutex

	roundTrips    []float64
	node, process kills
}

// kills is what users have seen of one kind of kill, and how many of their commands each has interrupted.
type kills struct {
	silence     []float64 // the most milliseconds between two answers
	interrupted []float64
}

// failover measures three nodes that are far apart, and whose worker has replicated files.
func (g *workerGoals) failover(ctx context.Context) error {
	const mostRoundTrips = 2.5
	released, err := buildLastRelease(ctx)
	if err != nil {
		return err
	}
	now := failovers{turn: &sync.Mutex{}}
	before := failovers{turn: now.turn}
	releaseErr := make(chan error)
	go func() { releaseErr <- before.measure(ctx, released) }()
	if err := errors.Join(now.measure(ctx, stockBinary), <-releaseErr); err != nil {
		return err
	}
	g.add("round trips that nodes 30 ms apart add to a command that saves a file, after a failover",
		withRange(now.roundTrips, 1), withRange(before.roundTrips, 1), fmt.Sprint(mostRoundTrips),
		slices.Max(now.roundTrips) <= mostRoundTrips)
	g.addNoMore("kill -9 of its node: the longest silence, in ms", now.node.silence, before.node.silence)
	g.addNoMore("the same: interrupted commands", now.node.interrupted, before.node.interrupted)
	g.addNoMore("kill -9 of its process: the longest silence, in ms", now.process.silence, before.process.silence)
	g.addNoMore("the same: interrupted commands", now.process.interrupted, before.process.interrupted)
	return nil
}

// addNoMore adds figures that differ from kill to kill, so their median is held against the last release's range.
func (g *workerGoals) addNoMore(what string, now, before []float64) {
	g.add(what, withRange(now, 0), withRange(before, 0), "no more", median(now) <= slices.Max(before))
}

func withRange(values []float64, digits int) string {
	return fmt.Sprintf("%.*f (%.*f to %.*f)",
		digits, median(values), digits, slices.Min(values), digits, slices.Max(values))
}

func (f *failovers) measure(ctx context.Context, binary string) error {
	f.turn.Lock()
	defer f.turn.Unlock()
	c, err := newSavingCluster(ctx, binary)
	if err != nil {
		return err
	}
	defer c.close()
	near, err := c.savingWait(ctx)
	if err != nil {
		return err
	}
	c.net.Break(netlab.Fault{From: nodeHosts, To: nodeHosts, Link: netlab.Link{Delay: farRoundTrip / 2}})
	for range failoverRounds {
		if err := f.round(ctx, c, near); err != nil {
			return fmt.Errorf("%s: %w\n%s", c.bin, err, c.logs())
		}
	}
	return nil
}

// newSavingCluster starts nodes on hosts of their own. The bot has few guilds, so that its start hides nothing.
func newSavingCluster(ctx context.Context, binary string) (*cluster, error) {
	p, err := worker(ctx)
	if err != nil {
		return nil, err
	}
	p.bin = binary
	p.args = append([]string{"--files", "saved.json"}, p.args...)
	p.apart = true
	p.hasHomes = true
	world := ordinaryWorld()
	world.Guilds = 50
	world.NoEcho = true // so that all events are commands
	return warmed(ctx, p, world)
}

// round kills the worker's node, measures a command, and kills the worker's process. near is how many milliseconds
// that command takes without a distance between the nodes.
func (f *failovers) round(ctx context.Context, c *cluster, near float64) error {
	victim, err := f.letSettle(ctx, c, provenAfter)
	if err != nil {
		return err
	}
	settledAt := time.Now().Add(settling)
	if err := f.node.add(ctx, c, victim.Kill); err != nil {
		return err
	}
	if err := victim.start(); err != nil {
		return err
	}
	if victim, err = f.letSettle(ctx, c, time.Until(settledAt)); err != nil {
		return err
	}
	far, err := c.savingWait(ctx)
	if err != nil {
		return err
	}
	f.roundTrips = append(f.roundTrips, (far-near)/float64(farRoundTrip.Milliseconds()))
	return f.process.add(ctx, c, victim.killWorker)
}

// letSettle gives the other cluster its turn for some time, and then returns the worker's node.
func (f *failovers) letSettle(ctx context.Context, c *cluster, d time.Duration) (*proc, error) {
	f.turn.Unlock()
	err := pause(ctx, d)
	f.turn.Lock()
	w := c.workerStatus()
	i := slices.IndexFunc(c.nodes, func(p *proc) bool { return p.id == w.Node })
	if i < 0 {
		return nil, fmt.Errorf("the worker is %q", w.State)
	}
	return c.nodes[i], err
}

func (k *kills) add(ctx context.Context, c *cluster, kill func() error) error {
	before := c.workerStatus()
	begun := time.Now()
	load := c.sim.StartLoad(sim.Load{Kind: "ping", Rate: 50})
	err := errors.Join(pause(ctx, time.Second), kill())
	killed := time.Now()
	answersAgain := func() bool { return c.sim.Ledger().SummarySince(killed).AnsweredOnce > 0 }
	if err := errors.Join(err, c.until(ctx, time.Minute, answersAgain), load.Stop()); err != nil {
		return err
	}
	var after workerStatus
	err = c.until(ctx, time.Minute, func() bool {
		after = c.workerStatus()
		return after.State == "active" && after.Unfinished == 0
	})
	k.silence = append(k.silence, c.sim.Ledger().SummarySince(begun).LongestSilenceMS)
	k.interrupted = append(k.interrupted, float64(after.Interrupted-before.Interrupted))
	return err
}

// savingWait returns the median milliseconds until a command that saves a file is answered. No two overlap.
func (c *cluster) savingWait(ctx context.Context) (float64, error) {
	begun := time.Now()
	load := sim.Load{Kind: "interaction", Rate: 3.7, N: 11, Interact: &sim.Interact{Name: "save"}}
	if err := c.sim.RunLoad(ctx, load); err != nil {
		return 0, err
	}
	w, err := c.commandWaitsSince(ctx, begun)
	return w.p50, err
}

// killWorker kills the process of Node.js that a node has started.
func (p *proc) killWorker() error {
	for _, pid := range descendantsOf(p.PID()) {
		if path, _ := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid)); filepath.Base(path) == "node" {
			return syscall.Kill(pid, syscall.SIGKILL)
		}
	}
	return fmt.Errorf("%s runs no worker", p.id)
}
