package status

import (
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

// workerWatch finds happenings for the timeline by comparing a worker's state with its state at the previous look.
// Nodes look at different moments, so a happening's id is made of values that stay the same for a while. All nodes then
// give one happening the same id.
type workerWatch struct {
	generation uint64
	// active is the copy that was last seen active. Until there has been one, only its Release is set.
	active fsm.Copy
	failed []uint64 // the ids of the releases whose deploy has failed

	unreplicated    bool
	filesRev, claim uint64

	stopped bool
	// autoRestartAt is fsm.AutoRestart.At at the previous look.
	autoRestartAt int64
}

// WatchWorker notes a bot's deploys and rollbacks, and when its files cease or begin again to be replicated. It is
// called each second.
func (r *Recorder) WatchWorker(b *fsm.Bot, generation uint64) {
	r.mu.Lock()
	counters := r.bot(b.Name)
	// A restore begins another generation. What the restored state contains didn't happen now.
	if counters.worker == nil || counters.worker.generation != generation {
		counters.worker = newWorkerWatch(b, generation)
	}
	news := counters.worker.look(b)
	r.mu.Unlock()
	for _, h := range news {
		h.AtMS = time.Now().UnixMilli()
		h.Bot = b.Name
		r.happened(h, h.ID)
	}
}

func newWorkerWatch(b *fsm.Bot, generation uint64) *workerWatch {
	w := &workerWatch{generation: generation, active: fsm.Copy{Release: b.Releases.Current}}
	if r, _ := b.Releases.Get(b.Releases.Current); r.State == fsm.ReleaseStarting {
		w.active.Release = b.Releases.Previous
	}
	w.failures(&b.Releases)
	w.look(b)
	return w
}

// look returns the happenings since the previous look. Recorder.happened still has to put the kind before each id.
func (w *workerWatch) look(b *fsm.Bot) []api.Happening {
	news := w.replication(&b.Files)
	c, _ := b.WholeWorker()
	news = append(news, w.stops(&c.Stop)...)
	news = append(news, w.autoRestarts(b.LastAutoRestart())...)
	// How a crashed copy has ended is known only once its processes are gone, so wait for that.
	if !slices.ContainsFunc(c.Copies, func(cp fsm.Copy) bool { return cp.Crashed }) {
		news = append(news, w.failures(&b.Releases)...)
	}
	// The last process to get a new release stands for the worker: the main consumer's, or else that of the first part.
	last, _ := b.Consumer(fsm.WorkerConsumer)
	if parts := b.PartsInUse(); len(parts) > 0 && parts[0].IsSupervised() && parts[0].Source != fsm.FromManager {
		last = parts[0]
	}
	if active, ok := last.Loaded(); ok {
		news = append(news, w.deploys(&b.Releases, active)...)
	}
	return news
}

// stops returns a happening if the worker has been stopped or resumed.
func (w *workerWatch) stops(stop *fsm.Stop) []api.Happening {
	if stop.InForce == w.stopped {
		return nil
	}
	w.stopped = stop.InForce
	h := api.Happening{ID: fmt.Sprint(stop.At), Kind: api.HappenedBotResume}
	if stop.InForce {
		h.Kind = api.HappenedBotStop
	}
	return []api.Happening{h}
}

// autoRestarts returns a happening if a setting has asked for a restart.
func (w *workerWatch) autoRestarts(last fsm.AutoRestart) []api.Happening {
	if last.Copy == 0 || last.At == w.autoRestartAt {
		return nil
	}
	w.autoRestartAt = last.At
	return []api.Happening{{
		ID: fmt.Sprint(last.At), Kind: api.HappenedAutoRestart, Code: keyOfRestart(&last), Message: last.Why,
	}}
}

// deploys returns the deploy, rollback or restart that has made a copy the active one, if there was one.
func (w *workerWatch) deploys(rs *fsm.Releases, active fsm.Copy) []api.Happening {
	last := w.active
	w.active = active
	r, _ := rs.Get(active.Release)
	h := api.Happening{
		ID: fmt.Sprintf("%d/%d", r.ID, active.Version), Kind: api.HappenedDeploy, Node: active.Node.ID,
		Release: r.Number, Commit: r.Commit,
	}
	if active.Release < last.Release {
		h.Kind = api.HappenedRollback
	}
	if active.Release == last.Release {
		// A failed restart also raises the version, but of the copy that stays.
		restarted := last.ID != 0 && active.Version > last.Version && active.ID != last.ID
		if !restarted {
			return nil
		}
		h.Code = "restart"
	}
	if active.Release == 0 {
		h.ID = fmt.Sprint(active.ID)
	}
	return []api.Happening{h}
}

// failures returns the deploys that have failed since its last call.
func (w *workerWatch) failures(rs *fsm.Releases) (news []api.Happening) {
	known := w.failed
	w.failed = nil
	for _, r := range rs.List() {
		if r.State < fsm.ReleaseRefused {
			continue
		}
		w.failed = append(w.failed, r.ID)
		if !slices.Contains(known, r.ID) {
			news = append(news, api.Happening{
				ID: fmt.Sprintf("%d/%s", r.ID, r.State), Kind: api.HappenedDeployFailure,
				Release: r.Number, Commit: r.Commit, Code: r.State.String(), Error: r.Why,
			})
		}
	}
	return news
}

// replication returns a happening if the worker's files have ceased to be replicated, or are replicated again.
func (w *workerWatch) replication(f *fsm.Files) []api.Happening {
	was := w.unreplicated
	w.unreplicated = f.Unreplicated != ""
	if w.unreplicated {
		w.filesRev = f.Rev
		w.claim = f.Claim
	}
	if w.unreplicated == was {
		return nil
	}
	h := api.Happening{ID: fmt.Sprintf("%d/%d", w.claim, w.filesRev), Kind: api.HappenedReplicated}
	if w.unreplicated {
		h.Kind = api.HappenedUnreplicated
		h.Node = f.Node
		h.Error = f.Unreplicated
	} else if f.Claim != w.claim {
		h.Code = "loss_accepted"
	}
	return []api.Happening{h}
}
