package setup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/base/shellword"
	"github.com/botnode/botnode/internal/operator/errs"
)

// This file looks at what a new build of a bot in Go does for its users.

const (
	// firstWatch is how long a watched build runs on its first node alone, at most.
	firstWatch = time.Minute
	// buildTrial is how long the cluster judges a new build, beyond the time of --watch.
	buildTrial = 5 * time.Minute
)

// isNewBuild reports whether the target has other code than the hosts have accepted, and is no rollback.
func (g *rolling) isNewBuild() bool {
	previous := g.target.Previous
	return previous != nil && previous.Name == g.found.accepted().Build.Name
}

// servedBuilds names the builds with which a new one is compared.
func (g *rolling) servedBuilds() []string {
	before := g.found.accepted()
	served := []string{before.Build.Name}
	if before.Previous != nil {
		served = append(served, before.Previous.Name)
	}
	return served
}

// beginTrial has the cluster judge a new build, which it goes on doing after this command has ended.
func (g *rolling) beginTrial(ctx context.Context, at *goNode) {
	if !g.isNewBuild() || at.status.Rules < fsm.RulesTrials {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, observeTimeout)
	defer cancel()
	lasts := buildTrial + min(g.watchTime, firstWatch) + g.watchTime
	trial := api.BuildTrial{Build: g.target.Build.Name, Served: g.servedBuilds(), ForMS: lasts.Milliseconds()}
	if err := g.client(at.machine).BeginTrial(ctx, trial); err != nil && !errors.Is(err, context.Canceled) {
		g.printf("note: the status won't tell if this build fails for its users: %s\n", err.Error())
	}
}

// tryOnOneNode gives a new build to one node that has a shard, and watches it there. So a bad build meets only that
// node's users, and one restart ends it. A cluster that isn't well gets the build at once, since it may be the cure.
func (g *rolling) tryOnOneNode(ctx context.Context) error {
	first, shard := g.firstToTry()
	if first == nil || !g.isNewBuild() || len(g.nodes) == 1 || len(g.unsteady()) > 0 {
		return nil
	}
	for _, n := range g.nodes {
		n.isDue = n == first
	}
	err := g.restartAll(ctx)
	if err == nil && slices.Contains(g.nodes, first) { // or its host was lost
		g.returnShard(ctx, first, shard)
		duration := min(g.watchTime, firstWatch)
		g.printf("watching it on %s alone for %s\n", first.host, duration)
		err = g.watch(ctx, duration)
	}
	for _, n := range g.nodes {
		n.isDue = n != first
	}
	return err
}

// firstToTry returns a node that has a shard, and that shard. It prefers a follower, whose restart needs no election.
func (g *rolling) firstToTry() (first *goNode, shard api.Shard) {
	for _, n := range g.nodes {
		i := slices.IndexFunc(n.status.Shards, func(sh api.Shard) bool { return sh.Owner == n.id })
		if i >= 0 && (first == nil || first.isLeader) {
			first = n
			shard = n.status.Shards[i]
		}
	}
	return first, shard
}

// returnShard gives a node the shard back that it has handed over for its restart, unless it has one by now.
func (g *rolling) returnShard(ctx context.Context, to *goNode, shard api.Shard) {
	hasShard := slices.ContainsFunc(to.status.Shards, func(sh api.Shard) bool { return sh.Owner == to.id })
	if hasShard || shard.Pin != "" { // an operator's pin brings it back, and has to stay
		return
	}
	// A move pins the shard, so not even Ctrl-C may come between the two requests.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*observeTimeout)
	defer cancel()
	client := g.client(to.machine)
	id := strconv.Itoa(shard.ID)
	if err := errors.Join(client.MoveShard(ctx, id, to.id), client.MoveShard(ctx, id, "")); err != nil {
		g.printf("note: %s may have no shard, or shard %s may be pinned to it: %s\n", to.host, id, err.Error())
	}
}

// watch returns an error if a node crashes within some time, or if a new build fails for its users.
func (g *rolling) watch(ctx context.Context, duration time.Duration) error {
	var suspected fsm.Suspicions
	for end := time.Now().Add(duration); time.Now().Before(end) || len(suspected) > 0; {
		isWatching := time.Now().Before(end)
		if err := pause.For(ctx, observeEvery); err != nil {
			return err
		}
		if err := g.observeAll(ctx); err != nil {
			return err
		}
		if g.failed != nil {
			return fmt.Errorf("%w on %s", ErrCrash, g.failed.host)
		}
		if !g.isNewBuild() {
			continue
		}
		found, err := g.newErrors(ctx)
		if err != nil { // the next round asks again
			continue
		}
		if failure := suspected.Judge(found, time.Since(g.began).Milliseconds(), isWatching); failure.ID != "" {
			return fmt.Errorf("%w: %s", ErrFailing, failure.Evidence)
		}
	}
	return nil
}

// newErrors asks a node that runs the target's build for the errors that speak against it.
func (g *rolling) newErrors(ctx context.Context) (found []fsm.NewError, err error) {
	at := g.first(func(n *goNode) bool { return n.isReady && n.isRestarted() })
	if at == nil {
		return nil, errs.ErrNotHealthy
	}
	ctx, cancel := context.WithTimeout(ctx, observeTimeout)
	defer cancel()
	all, err := g.client(at.machine).NewErrors(ctx, time.Since(g.began), g.servedBuilds())
	for _, e := range all {
		found = append(found, fsm.NewError(e))
	}
	return found, err
}

// noteStrandedTimers says which pending timers a node's program has no function for.
func (r *run) noteStrandedTimers(ctx context.Context, at *machine) {
	ctx, cancel := context.WithTimeout(ctx, observeTimeout)
	defer cancel()
	program, _ := r.client(at).Program(ctx) // the status says it too, once they are due
	if program.Timers == nil {
		return
	}
	for _, function := range slices.Sorted(maps.Keys(program.Timers.Stranded)) {
		r.printf("note: this build has no timer function %q, which strands %s\n"+
			"  register the function under that name too, and deploy again; or run `botnode timer cancel %s --all`\n",
			function, plural.Of(program.Timers.Stranded[function], "pending timer"), shellword.Quote(function))
	}
}
