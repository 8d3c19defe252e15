package setup

import (
	"context"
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

// This file looks at what a new build of a bot in Go does, once all nodes run it.

const suspicionTime = fsm.SuspicionMS * time.Millisecond

// suspicions has the time since which each group of errors has spoken against a build.
type suspicions map[string]time.Time

// judge takes in the errors that speak against the build now. It returns the evidence of one that has done so for
// suspicionTime, or "". Once the watch is over, only the errors that are suspected already count.
func (s suspicions) judge(found []api.NewError, now time.Time, isWatching bool) (evidence string) {
	maps.DeleteFunc(s, func(id string, _ time.Time) bool {
		return !slices.ContainsFunc(found, func(e api.NewError) bool { return e.ID == id })
	})
	for _, e := range found {
		since, isSuspected := s[e.ID]
		if isSuspected && now.Sub(since) >= suspicionTime {
			return e.Evidence
		}
		if !isSuspected && isWatching {
			s[e.ID] = now
		}
	}
	return ""
}

// watch returns an error if a node crashes within some time, or if the build fails as a worker's canary would.
func (g *rolling) watch(ctx context.Context, duration time.Duration) error {
	g.printf("watching it for %s\n", duration)
	isJudged := g.target.Build.Name != g.found.accepted().Build.Name
	suspected := suspicions{}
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
		if !isJudged {
			continue
		}
		found, err := g.newErrors(ctx)
		if err != nil { // the next round asks again
			continue
		}
		if evidence := suspected.judge(found, time.Now(), isWatching); evidence != "" {
			return fmt.Errorf("%w: %s", ErrFailing, evidence)
		}
	}
	return nil
}

// newErrors asks a node for the errors that speak against the target's build.
func (g *rolling) newErrors(ctx context.Context) ([]api.NewError, error) {
	at := g.first(func(n *goNode) bool { return n.isReady })
	if at == nil {
		return nil, errs.ErrNotHealthy
	}
	before := g.found.accepted()
	served := []string{before.Build.Name}
	if before.Previous != nil {
		served = append(served, before.Previous.Name)
	}
	ctx, cancel := context.WithTimeout(ctx, observeTimeout)
	defer cancel()
	return g.client(at.machine).NewErrors(ctx, time.Since(g.began), served)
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
