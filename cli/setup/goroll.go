package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
)

// This file restarts the nodes of a bot in Go one at a time, with other files.

const (
	// minUptime is how long a restarted node has to run before the next one is restarted, or the change is accepted.
	minUptime = 3 * time.Second
	// readyWait is how long a restarted node may take to get ready.
	readyWait    = 3 * time.Minute
	observeEvery = 500 * time.Millisecond
)

// rolling is one rolling restart.
type rolling struct {
	*run
	nodes []*goNode
	// files returns what a node is restarted with.
	files func(*machine) map[string][]byte
	// isTrial says that the files are new: a crash ends the rolling restart, and the program gets its intents.
	isTrial bool

	hadQuorum       bool
	hasRequirements bool
	// failed is the node whose new process has crashed or hasn't got ready, or nil.
	failed *goNode
}

func (g *rolling) nodesThat(are func(*goNode) bool) []*goNode {
	return slices.DeleteFunc(slices.Clone(g.nodes), func(n *goNode) bool { return !are(n) })
}

func (g *rolling) first(is func(*goNode) bool) *goNode { return cmp.Or(g.nodesThat(is)...) }

// observeAll looks at all nodes at once.
func (g *rolling) observeAll(ctx context.Context) {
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
		g.observeAll(ctx)
		isDone := g.first(func(n *goNode) bool { return n.isDue }) == nil && len(g.unsteady()) == 0
		fresh := g.first(func(n *goNode) bool { return n.isRestarted() && n.isReady })
		var err error
		switch next := g.next(time.Since(begun)); {
		case ctx.Err() != nil:
			return ctx.Err()
		case g.failed != nil:
			return fmt.Errorf("%w on %s: its process has ended", ErrStart, g.failed.host)
		case g.isTrial && !g.hasRequirements && fresh != nil:
			err = g.meetRequirements(ctx, fresh)
		case isDone:
			return nil
		case next != nil:
			g.printf("restarting the node on %s\n", next.host)
			err = next.putAndRestart(ctx, next.record.Bot, g.files(next.machine))
			next.markRestarted()
			progressed = time.Now()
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

// giveUp blames the new files only if their node is the one that isn't ready, while its host answers.
func (g *rolling) giveUp() error {
	if other := g.first(func(n *goNode) bool { return !n.isReached }); other != nil {
		return fmt.Errorf("%w: ssh doesn't reach %s", errs.ErrUnreachable, other.host)
	}
	if g.failed = g.first(func(n *goNode) bool { return n.isRestarted() && !n.isReady }); g.failed != nil {
		return fmt.Errorf("%w on %s: its node isn't ready after %s", ErrStart, g.failed.host, readyWait)
	}
	return errs.WithHint(fmt.Errorf("%w: too few nodes are ready to restart another", errs.ErrNotHealthy), hintStatus)
}

// meetRequirements gives the bot the intents and the caches that a node's program asks for.
func (g *rolling) meetRequirements(ctx context.Context, at *goNode) (refusal error) {
	g.hasRequirements = true
	err := try(ctx, startWait, func(ctx context.Context) error {
		err := g.client(at.machine).MeetRequirements(ctx)
		if errors.Is(err, errs.ErrRefused) {
			refusal = fmt.Errorf("%w: %w", ErrStart, err)
			return nil
		}
		if g.observe(ctx, at); at.hasCrashed || errors.Is(err, errs.ErrNotFound) { // an older botnode lacks the route
			return nil
		}
		return err
	})
	if err != nil && ctx.Err() == nil { // the sessions of a large bot take longer
		g.printf("note: %s; `botnode status` shows whether the bot has its intents\n", err.Error())
	}
	return refusal
}

// watch returns an error if a node crashes within some time.
func (g *rolling) watch(ctx context.Context, duration time.Duration) error {
	for end := time.Now().Add(duration); time.Now().Before(end); {
		if err := pause.For(ctx, observeEvery); err != nil {
			return err
		}
		if g.observeAll(ctx); g.failed != nil {
			return fmt.Errorf("%w on %s", ErrCrash, g.failed.host)
		}
	}
	return nil
}
