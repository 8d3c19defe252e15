package releases

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
)

// job is the installing of one release (a deployed version of the bot's code) on this node. It lasts for as long as the
// replicated state wants that release, and may take several attempts.
type job struct {
	release  fsm.Release
	ctx      context.Context
	cancel   context.CancelFunc
	progress progress

	running atomic.Bool   // an attempt is under way; its goroutine then owns backoff and retryAt
	backoff time.Duration // the wait after the last failed attempt
	retryAt time.Time     // zero unless the last attempt has failed

	rev        uint64           // the revision of the state's releases during the last attempt
	reported   fsm.InstallState // in the last report to the cluster
	reportedAt time.Time
}

// outdated reports whether the result of the job's last attempt no longer counts, so that the job is to be dropped. A
// job for the next release is outdated by any change of the state's releases, such as a repeated deploy.
func (j *job) outdated(v *view) bool {
	if j.ctx.Err() != nil {
		return true
	}
	if j.release.ID == v.next.ID {
		return j.rev != v.rev
	}
	// This node has refused the release, but the deploy has gone ahead without waiting for it.
	return j.progress.get().State == fsm.InstallRefused
}

// isRetryDue reports whether the job's last attempt has failed, and the wait after that failure is over.
func (j *job) isRetryDue() bool {
	return !j.running.Load() && !j.retryAt.IsZero() && !time.Now().Before(j.retryAt)
}

// want starts an attempt to install a release, if it has no job yet or a retry is due. The next release gets no retry:
// its failure is reported to the deploy that waits for it.
func (in *Installer) want(ctx context.Context, v *view, r *fsm.Release) {
	j := in.jobs[r.ID]
	switch {
	case r.ID == 0:
		return
	case j == nil:
		j = &job{release: *r, rev: v.rev}
		j.ctx, j.cancel = context.WithCancel(ctx)
		in.jobs[r.ID] = j
	case !j.isRetryDue(), r.ID == v.next.ID:
		return
	}
	j.running.Store(true)
	in.running.Go(func() {
		in.attempt(j)
		j.running.Store(false)
		in.askForTidy()
	})
}

// attempt installs the job's release once, and records the result in the job's progress. It looks for conflicts both
// before the install, so that the operator learns of a refusal at once, and after it, since the bot runs meanwhile.
func (in *Installer) attempt(j *job) {
	j.retryAt = time.Time{}
	if in.refuses(j) {
		return
	}
	err := in.install(j)
	if j.ctx.Err() != nil {
		return
	}
	switch {
	case err != nil:
		j.backoff = min(max(2*j.backoff, in.o.times.firstRetry), in.o.times.lastRetry)
		j.retryAt = time.Now().Add(j.backoff)
		j.progress.set(fsm.InstallFailed, err.Error())
		in.log.Warn("can't install a release", zap.String("code", "release_not_installed"),
			zap.Uint64("release", j.release.Number), zap.Error(err))
	case !in.refuses(j):
		j.progress.set(fsm.InstallDone, in.dependencyNote(&j.release))
	}
}

// refuses reports whether a deploy has to be refused because of files that the bot has changed. If so, it records the
// refusal in the job's progress. A rollback to an older release is never refused, and neither is a deploy
// with --leave-files, or one before any release has been started, since nothing shows whether that changes a file.
func (in *Installer) refuses(j *job) bool {
	r := &j.release
	v := in.view()
	before := v.current
	if before.ID == 0 {
		before = in.lastFailedStart()
	}
	replacesOlderRelease := r.ID == v.next.ID && before.ID != 0 && r.Number > before.Number
	if !replacesOlderRelease || r.LeavesFiles {
		return false
	}
	why := in.o.Refusal(in.store.files(folderOf(&before)), &before, r)
	if why != "" {
		j.progress.set(fsm.InstallRefused, why)
	}
	return why != ""
}

// lastFailedStart returns the newest release that has failed after its install, or the zero value. Its program may have
// made files, such as an empty database, that would hide those of the next release.
func (in *Installer) lastFailedStart() (last fsm.Release) {
	in.withBot(func(b *fsm.Bot) {
		for _, r := range b.Releases.List() {
			if r.State >= fsm.ReleaseStartFailed {
				last = r
			}
		}
	})
	return last
}

// progress is what a job has to report: its state, and the end of its commands' output. Both are kept within the sizes
// that the replicated state accepts.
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

// print appends a line to the output, and drops the oldest lines if there is no room for it.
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
