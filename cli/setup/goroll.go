package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/system/crash"
)

// This file restarts the nodes of a bot in Go one at a time, with another build or other settings.

const (
	// minUptime is how long a restarted node has to run before the next one is restarted, or the change is accepted.
	minUptime = 3 * time.Second
	// readyWait is how long a restarted node may take to get ready.
	readyWait = 3 * time.Minute
	// unreachedWait is how long a rolling restart waits for a host that it has lost, which may only be rebooting.
	unreachedWait = time.Minute
	observeEvery  = 500 * time.Millisecond
)

// rolling is one rolling restart.
type rolling struct {
	*run
	nodes []*goNode
	began time.Time
	// target is what the nodes are restarted with.
	target *goTarget
	// isTrial says that the target is new: a crash ends the rolling restart, and the program gets its intents.
	isTrial bool
	// watchTime is GoBot.Watch.
	watchTime time.Duration
	// lastOutput has what a failed process has printed, by its host. The next node there lists that as an error.
	lastOutput map[*machine]string

	hadQuorum       bool
	hasRequirements bool
	// failed is the node whose new process has crashed or hasn't got ready, or nil.
	failed *goNode
	// membersBefore are the cluster's nodes from before this trial has marked any as outdated; nil until it does.
	membersBefore []api.Node
}

// newRolling returns a rolling restart in which the nodes of all hosts that were reached are due.
func newRolling(r *run) *rolling {
	g := &rolling{run: r, began: time.Now()}
	for _, m := range r.found.reached() {
		g.nodes = append(g.nodes, &goNode{machine: m, isDue: true})
	}
	return g
}

func (g *rolling) nodesThat(are func(*goNode) bool) []*goNode {
	return slices.DeleteFunc(slices.Clone(g.nodes), func(n *goNode) bool { return !are(n) })
}

func (g *rolling) first(is func(*goNode) bool) *goNode { return cmp.Or(g.nodesThat(is)...) }

// observeAll looks at all nodes at once. It fails if another command is changing them.
func (g *rolling) observeAll(ctx context.Context) error {
	var all sync.WaitGroup
	for _, n := range g.nodes {
		g.tunnelTo(n.machine) // the goroutines only read the map of tunnels
	}
	for _, n := range g.nodes {
		all.Go(func() { g.observe(ctx, n) })
	}
	all.Wait()
	g.hadQuorum = g.hadQuorum || g.first(func(n *goNode) bool { return n.isReady }) != nil
	if g.isTrial {
		g.failed = g.first(func(n *goNode) bool { return n.hasCrashed })
	}
	if changed := g.first(func(n *goNode) bool { return n.isChangedByOther }); changed != nil {
		err := fmt.Errorf("%w: another command has changed the bot on %s meanwhile", errs.ErrRefused, changed.host)
		return errs.WithHint(err, "let that command finish")
	}
	return ctx.Err()
}

// unsteady returns the nodes that the cluster can't count on yet.
func (g *rolling) unsteady() []*goNode {
	return g.nodesThat(func(n *goNode) bool { return !n.isReady || time.Since(n.restartedAt) < minUptime })
}

// next returns the node to restart now, or nil. A running node is restarted only while all others are steady, unless
// there is no majority to protect. elapsed is the time since the rolling restart began.
func (g *rolling) next(elapsed time.Duration) *goNode {
	if down := g.first(func(n *goNode) bool { return n.isDue && (n.isDown || n.hasCrashed) }); down != nil {
		return down
	}
	anyDue := g.first(func(n *goNode) bool { return n.isDue && n.isReached })
	switch unsteady := g.unsteady(); {
	case len(unsteady) == 0: // the leader comes last, so that there is only one election
		return cmp.Or(g.first(func(n *goNode) bool { return n.isDue && !n.isLeader }), anyDue)
	case len(unsteady) == 1 && unsteady[0].isDue && unsteady[0].isReached:
		return unsteady[0]
	case !g.hadQuorum && elapsed > leaderWait:
		return anyDue
	}
	return nil
}

// restartAll restarts the nodes that are due, and returns when all nodes are steady.
func (g *rolling) restartAll(ctx context.Context) error {
	begun := time.Now()
	for progressed := begun; ; {
		if err := g.observeAll(ctx); err != nil {
			return err
		}
		isDone := g.first(func(n *goNode) bool { return n.isDue }) == nil && len(g.unsteady()) == 0
		fresh := g.first(func(n *goNode) bool { return n.isRestarted() && n.isReady })
		unreached := g.first(func(n *goNode) bool { return !n.isReached })
		var err error
		switch next := g.next(time.Since(begun)); {
		case g.failed != nil:
			return fmt.Errorf("%w on %s: its process has ended", ErrStart, g.failed.host)
		case g.isTrial && !g.hasRequirements && fresh != nil:
			g.hasRequirements = true
			g.beginTrial(ctx, fresh)
			err = g.meetRequirements(ctx, fresh)
		case isDone:
			return nil
		case next != nil:
			err = g.restartNode(ctx, next)
			progressed = time.Now()
		case unreached != nil && time.Since(progressed) > unreachedWait:
			err = g.leaveOut(unreached)
		case time.Since(progressed) > readyWait:
			return g.giveUp()
		default:
			err = pause.For(ctx, observeEvery)
		}
		if err != nil {
			return err
		}
	}
}

// restartNode gives a node the target's files.
func (g *rolling) restartNode(ctx context.Context, n *goNode) error {
	g.printf("restarting the node on %s\n", n.host)
	c := g.target.recordFor(n.machine)
	files := c.files()
	if g.isTrial {
		files[trialFile] = files[recordFile]
		delete(files, recordFile)
	}
	// The node's own output of a crash may have a value that the next process wouldn't know to hide.
	kept := pairsOf(c.Settings)
	had := pairsOf(n.running().Settings)
	losesValue := slices.ContainsFunc(had, func(pair string) bool { return !slices.Contains(kept, pair) })
	if output, hasFailed := g.lastOutput[n.machine]; hasFailed || losesValue {
		files[crash.FileName] = []byte(output)
	}
	if err := n.putAndRestart(ctx, c, files); err != nil {
		return err
	}
	n.markRestarted()
	if g.isTrial {
		n.trial = c
	} else {
		n.record = c
		n.trial = nil
	}
	return nil
}

// giveUp blames the target only if a node that has it isn't ready.
func (g *rolling) giveUp() error {
	if g.failed = g.first(func(n *goNode) bool { return n.isRestarted() && !n.isReady }); g.failed != nil {
		return fmt.Errorf("%w on %s: its node isn't ready after %s", ErrStart, g.failed.host, readyWait)
	}
	return errs.WithHint(fmt.Errorf("%w: too few nodes are ready to restart another", errs.ErrNotHealthy), hintStatus)
}

// meetRequirements gives the bot the intents and the caches that a node's program asks for.
func (r *run) meetRequirements(ctx context.Context, at *goNode) (refusal error) {
	err := try(ctx, startWait, func(ctx context.Context) error {
		err := r.client(at.machine).MeetRequirements(ctx)
		if errors.Is(err, errs.ErrRefused) {
			refusal = fmt.Errorf("%w: %w", ErrStart, err)
			return nil
		}
		if r.observe(ctx, at); at.hasCrashed {
			return nil
		}
		return err
	})
	if err != nil && ctx.Err() == nil { // the sessions of a large bot take longer
		r.printf("note: %s; `botnode status` shows whether the bot has its intents\n", err.Error())
	}
	return refusal
}
