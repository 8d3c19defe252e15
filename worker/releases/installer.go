// Package releases (not public API) installs a worker's releases on a node, and has each copy start in the folder of
// its own. It installs when the state names a release, and never when a copy starts. The state decides which release
// runs (docs/design/releases.md).
package releases

import (
	"cmp"
	"context"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker"
)

// Options configure an Installer. All are required.
type Options struct {
	Cluster worker.Cluster
	// Worker are the supervisor's options, with a Logger. Their Dir is the node's home.
	Worker worker.Options
	// StateFiles looks for the files that a new release would leave behind.
	StateFiles func(context.Context) []string

	times times // the zero value stands for usualTimes
}

// times are the installer's waits, which tests change.
type times struct {
	install               time.Duration // for all commands of a release
	report                time.Duration // between two reports of progress
	firstRetry, lastRetry time.Duration
	sweep                 time.Duration // until folders are deleted, which shouldn't slow a deploy
}

var usualTimes = times{
	install: 30 * time.Minute, report: 400 * time.Millisecond,
	firstRetry: 2 * time.Second, lastRetry: 5 * time.Minute, sweep: 5 * time.Second,
}

// reportTimeout bounds one proposal.
const reportTimeout = 5 * time.Second

// Installer keeps the current, the next and the previous release ready to run.
type Installer struct {
	o     Options
	log   *zap.Logger
	store *store
	woken chan struct{} // capacity 1

	// These belong to Run.
	jobs    map[uint64]*job // by the release's ID
	seq     uint64          // of the last report
	tidyRev uint64          // the releases' revision at the last tidy
	running sync.WaitGroup

	mu     sync.Mutex      // guards what follows
	used   map[string]int  // the number of copies, by folder
	lost   map[uint64]bool // the IDs of releases whose folders a start has missed
	untidy bool            // a folder may be unused now
}

// New returns an installer, which does nothing until Run.
func New(o Options) *Installer {
	o.times = cmp.Or(o.times, usualTimes)
	return &Installer{
		o: o, log: o.Worker.Logger, store: newStore(o.Worker.Dir, o.Cluster.Self().ID, o.Worker.Logger),
		woken: make(chan struct{}, 1), jobs: make(map[uint64]*job),
		used: make(map[string]int), lost: make(map[uint64]bool), untidy: true,
	}
}

// Run follows the state until ctx ends. It returns when no process of an install is left.
func (in *Installer) Run(ctx context.Context) {
	defer in.store.close()
	defer in.running.Wait()
	in.running.Go(func() { in.store.maintain(ctx, in.o.times.sweep) })
	for ctx.Err() == nil {
		changed := in.o.Cluster.Changed()
		var again <-chan time.Time
		if v := in.view(); v.known && in.step(ctx, &v) {
			again = time.After(in.o.times.report)
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-in.woken:
		case <-again:
		}
	}
}

func wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// view is what a step needs of the state.
type view struct {
	// known means that the state has this process's record. So it isn't an old one that the node is replaying.
	known                   bool
	rev                     uint64
	current, next, previous fsm.Release // their IDs are 0 if there are none
	installs                map[uint64]fsm.Install
}

func (in *Installer) view() (v view) {
	self := in.o.Cluster.Self()
	in.withBot(func(b *fsm.Bot) {
		rs := &b.Releases
		n, known := b.WorkerNode(self)
		v.known = known
		v.rev = rs.Rev
		v.installs = n.Installs
		v.current, _ = rs.Get(rs.Current)
		v.next, _ = rs.Get(rs.Next)
		v.previous, _ = rs.Get(rs.Previous)
	})
	return v
}

// withBot calls f if the state has the bot.
func (in *Installer) withBot(f func(*fsm.Bot)) {
	in.o.Cluster.View(func(s *fsm.State) {
		if b := s.Bot(in.o.Worker.Settings.Bot); b != nil {
			f(b)
		}
	})
}

// step starts, ends and reports jobs. It returns whether time alone may bring more to do.
func (in *Installer) step(ctx context.Context, v *view) (pending bool) {
	for id, j := range in.jobs {
		if id != v.current.ID && id != v.next.ID && id != v.previous.ID {
			j.cancel()
		}
		if j.running.Load() {
			j.rev = v.rev
		} else if j.outdated(v) || in.takeLost(id) {
			j.cancel()
			delete(in.jobs, id)
		}
	}
	in.want(ctx, v, &v.current)
	in.want(ctx, v, &v.next)
	if j := in.jobs[v.current.ID]; j == nil || !j.running.Load() { // it is less urgent, and may reuse dependencies
		in.want(ctx, v, &v.previous)
	}
	installing := false
	for _, j := range in.jobs {
		installing = installing || j.running.Load()
		settled := in.report(j, v.installs[j.release.Number])
		pending = pending || !settled
	}
	if !installing {
		in.tidy(v.rev)
	}
	return pending
}

// report proposes a job's progress if the state has another. It returns whether the state knows that it is done.
func (in *Installer) report(j *job, recorded fsm.Install) (settled bool) {
	now := j.progress.get()
	now.Seq = recorded.Seq
	if now == recorded || now.State == fsm.InstallWaiting || j.ctx.Err() != nil {
		return now.State == fsm.InstallDone
	}
	if now.State == fsm.InstallRunning && recorded.State == fsm.InstallFailed {
		return false // the failure stands until a retry has a result
	}
	if now.State == j.reported && time.Since(j.reportedAt) < in.o.times.report {
		return false
	}
	in.seq = max(in.seq, recorded.Seq) + 1
	now.Seq = in.seq
	cmd := &fsm.ReportInstall{
		Bot: in.o.Worker.Settings.Bot, Node: in.o.Cluster.Self(),
		Release: j.release.Number, ID: j.release.ID, Install: now,
	}
	ctx, cancel := context.WithTimeout(j.ctx, reportTimeout)
	defer cancel()
	_, _ = in.o.Cluster.Apply(ctx, func(*fsm.State) fsm.Command { return cmd }) // the next step sees if it has failed
	j.reported = now.State
	j.reportedAt = time.Now()
	return false
}
