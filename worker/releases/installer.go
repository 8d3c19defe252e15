// Package releases (not public API) installs a worker's releases on a node. A release is a version of the bot's code
// that `botnode deploy` has put into the replicated state. The package unpacks each release into a folder of its own,
// installs its dependencies, and has the worker's program start in that folder.
//
// A release is installed as soon as the state names it, and never while the program is waiting to start. The state
// decides which release runs (docs/design/releases.md).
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
	// Worker are the supervisor's options, which must have a Logger. Their Dir is the node's working directory.
	Worker worker.Options
	// Refusal says why the release next must not follow the release current, which is installed in dir, or returns "".
	Refusal func(dir string, current, next *fsm.Release) string

	times times // the zero value stands for usualTimes
}

// times are the installer's waits, which tests change.
type times struct {
	install    time.Duration // for all commands of a release
	report     time.Duration // between two reports of progress
	firstRetry time.Duration // after the first failed attempt; the wait then doubles
	lastRetry  time.Duration // the longest wait between two attempts
	sweep      time.Duration // before discarded folders are deleted, so that deleting doesn't slow a deploy
}

var usualTimes = times{
	install: 30 * time.Minute, report: 400 * time.Millisecond,
	firstRetry: 2 * time.Second, lastRetry: 5 * time.Minute, sweep: 5 * time.Second,
}

// reportTimeout bounds one proposal.
const reportTimeout = 5 * time.Second

// Installer keeps the current, the next and the previous release ready to run, and one that an exec names.
type Installer struct {
	o     Options
	log   *zap.Logger
	store *store
	woken chan struct{} // capacity 1

	// These belong to Run.
	jobs      map[uint64]*job // by the release's ID
	seq       uint64          // the sequence number of the last report
	tidiedFor []string        // the folders that the state wanted at the last call of tidy
	running   sync.WaitGroup

	mu     sync.Mutex      // guards what follows
	used   map[string]int  // how many copies of the program run in each folder
	lost   map[uint64]bool // the IDs of the releases whose folders were found to be gone
	untidy bool            // a folder may have become unused since the last call of tidy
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

// Run installs what the replicated state asks for, until ctx ends. It returns when no process of an install is left.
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

// view is what step needs to know of the replicated state.
type view struct {
	// known means that the state has a record of this node's current process. So it is up to date, and not an old state
	// that the node is still replaying from its log.
	known                   bool
	rev                     uint64                 // changes whenever the state's releases do
	current, next, previous fsm.Release            // their IDs are 0 if there are none
	ofExec                  fsm.Release            // that of an exec at this node for which the worker is stopped
	installs                map[uint64]fsm.Install // this node's last reports, by the release's number
}

// folders returns the folders of the releases that may run soon. Any other release is installed again before it runs.
func (v *view) folders() []string {
	return []string{folderOf(&v.current), folderOf(&v.next), folderOf(&v.previous), folderOf(&v.ofExec)}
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
		if e, _ := b.LoneExec(); e.Node == self {
			v.ofExec, _ = rs.Get(e.Release)
		}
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

// step cancels the jobs that the state no longer wants, starts those that are missing, and reports their progress. It
// returns whether it should be called again soon, even if nothing changes.
func (in *Installer) step(ctx context.Context, v *view) (pending bool) {
	for id, j := range in.jobs {
		if id != v.current.ID && id != v.next.ID && id != v.previous.ID && id != v.ofExec.ID {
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
	in.want(ctx, v, &v.ofExec)
	// The previous release waits for the current one: it is less urgent, and may then reuse the dependencies.
	if j := in.jobs[v.current.ID]; j == nil || !j.running.Load() {
		in.want(ctx, v, &v.previous)
	}
	installing := false
	for _, j := range in.jobs {
		installing = installing || j.running.Load()
		settled := in.report(j, v.installs[j.release.Number])
		pending = pending || !settled
	}
	if !installing {
		in.tidy(v)
	}
	return pending
}

// report proposes a job's progress if it differs from what the state has recorded. It returns true once the state knows
// that the install is done.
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
	// after a failure, the next step tries again.
	_, _ = in.o.Cluster.Apply(ctx, func(*fsm.State) fsm.Command { return cmd })
	j.reported = now.State
	j.reportedAt = time.Now()
	return false
}
