package setup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/base/shellword"
	"github.com/botnode/botnode/internal/operator/errs"
)

// This file looks at what a new build of a bot in Go does for its users.

// buildTrial is how long the cluster judges a new build, beyond the time of --watch.
const buildTrial = 5 * time.Minute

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
	lasts := buildTrial + g.watchTime
	trial := api.BuildTrial{Build: g.target.Build.Name, Served: g.servedBuilds(), ForMS: lasts.Milliseconds()}
	if err := g.client(at.machine).BeginTrial(ctx, trial); err != nil && !errors.Is(err, context.Canceled) {
		g.printf("note: the status won't tell if this build fails for its users: %s\n", err.Error())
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
