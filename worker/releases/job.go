package releases

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
)

// job is the work on one release, for as long as the state wants it.
type job struct {
	release  fsm.Release
	ctx      context.Context
	cancel   context.CancelFunc
	progress progress

	running atomic.Bool // an attempt is under way, and owns the next two
	backoff time.Duration
	retryAt time.Time // zero unless the last attempt has failed

	rev        uint64 // the releases' revision during the last attempt
	reported   fsm.InstallState
	reportedAt time.Time
}

// outdated reports whether the last attempt's result no longer answers what the state asks.
func (j *job) outdated(v *view) bool {
	if j.ctx.Err() != nil {
		return true
	}
	if j.release.ID == v.next.ID {
		return j.rev != v.rev
	}
	return j.progress.get().State == fsm.InstallRefused // the deploy hasn't waited for this node
}

// want starts an attempt at a release, if one is due.
func (in *Installer) want(ctx context.Context, v *view, r *fsm.Release) {
	j := in.jobs[r.ID]
	switch {
	case r.ID == 0:
		return
	case j == nil:
		j = &job{release: *r, rev: v.rev}
		j.ctx, j.cancel = context.WithCancel(ctx)
		in.jobs[r.ID] = j
	case j.running.Load(), j.retryAt.IsZero(), time.Now().Before(j.retryAt), r.ID == v.next.ID:
		return
	}
	j.running.Store(true)
	in.running.Go(func() {
		in.attempt(j)
		j.running.Store(false)
		in.askForTidy()
	})
}

func (in *Installer) attempt(j *job) {
	j.retryAt = time.Time{}
	if in.refuses(j) { // the operator needn't wait for the install to learn it
		return
	}
	switch err := in.install(j); {
	case j.ctx.Err() != nil:
	case err != nil:
		j.backoff = min(max(2*j.backoff, in.o.times.firstRetry), in.o.times.lastRetry)
		j.retryAt = time.Now().Add(j.backoff)
		j.progress.set(fsm.InstallFailed, err.Error())
		in.log.Warn("can't install a release", zap.String("code", "release_not_installed"),
			zap.Uint64("release", j.release.Number), zap.Error(err))
	case !in.refuses(j):
		j.progress.set(fsm.InstallDone, "")
	}
}

// refuses ends a deploy that would leave state files behind. Nothing holds up the way back to an older release.
func (in *Installer) refuses(j *job) bool {
	r := &j.release
	if v := in.view(); r.ID != v.next.ID || r.Number < v.current.Number || r.LeavesFiles {
		return false
	}
	files := in.o.StateFiles(j.ctx)
	if len(files) == 0 {
		return false
	}
	j.progress.set(fsm.InstallRefused, "the bot has written "+someOf(files)+", which a new release wouldn't have "+
		"(this node's log has the full paths, under state_file_found). To keep that data: `botnode drain` the other "+
		"nodes; once the bot runs here, restart this one with --files PATH added; when it answers, restart the "+
		"others with that, and undrain them. Or deploy with --leave-files")
	return true
}

// someOf lists as many files as leave room for the cure in a report.
func someOf(files []string) string {
	text := fmt.Sprintf("%.100q", files[0])
	for i, name := range files[1:] {
		longer := fmt.Sprintf("%s, %q", text, name)
		if len(longer) > fsm.MaxKey/5 {
			return fmt.Sprintf("%s and %d more", text, len(files)-1-i)
		}
		text = longer
	}
	return text
}

// progress is what a job has to report, within the state's limits.
type progress struct {
	mu  sync.Mutex // guards now
	now fsm.Install
}

func (p *progress) get() fsm.Install {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.now
}

func (p *progress) set(state fsm.InstallState, why string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.now.State = state
	p.now.Why = strings.ToValidUTF8(why[:min(len(why), fsm.MaxKey)], "")
}

func (p *progress) print(line string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	line = strings.ToValidUTF8(line[:min(len(line), fsm.MaxInstallOutput/4)], "") + "\n"
	for len(p.now.Output)+len(line) > fsm.MaxInstallOutput {
		_, p.now.Output, _ = strings.Cut(p.now.Output, "\n")
	}
	p.now.Output += line
	p.now.Printed += uint64(len(line))
}
