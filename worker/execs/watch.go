package execs

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
)

// The cluster gives up an exec whose node is out of contact, and starts the worker elsewhere. The exec may write to a
// database that all nodes share. So its command starts, and goes on after a pause, only while the node is in contact
// and knows that the state has the exec.

const (
	// watchEvery is how often a run looks at the state.
	watchEvery = 50 * time.Millisecond
	// cutOffLimit is how long a `botnode exec` stays paused at a node without contact, before its user is told.
	cutOffLimit = 15 * time.Second
)

// begin is the last step before the command starts. A migration starts only when the cluster knows that it may have.
func (x *run) begin(ctx context.Context) error {
	var refusal error
	err := pause.Poll(ctx, watchEvery, func() bool {
		if x.isMigration() {
			refusal = x.beginMigration(ctx)
		}
		return x.check() || refusal != nil // the answer may have been under way for long
	})
	return cmp.Or(refusal, err)
}

func (x *run) beginMigration(ctx context.Context) error {
	res, err := x.r.propose(ctx, &fsm.BeginMigration{ExecRef: x.r.ref(x.id)})
	if err == nil && res.Code != fsm.OK {
		return errors.New(res.Msg)
	}
	return err
}

// watch pauses, resumes and ends the run as the node's contact, the state and the user call for, until ctx ends.
func (x *run) watch(ctx context.Context) {
	lastFresh := time.Now()
	pause.Every(ctx, watchEvery, func(now time.Time) {
		mayRun := x.check()
		if mayRun {
			lastFresh = now
		}
		if !x.isMigration() && x.silence() > api.ExecLease {
			x.end(errAbandoned)
		}
		if !x.isMigration() && now.Sub(lastFresh) > cutOffLimit {
			x.abort(errCutOff)
		}
		if mayRun && x.paused() && x.catchUp(ctx) && x.check() {
			x.setPaused(false)
		}
	})
}

// check reports whether the command may run now. If not, it pauses the command, or has it killed.
func (x *run) check() bool {
	isFresh := x.r.o.Cluster.Fresh() // read first, so that the state is at least as new
	if !isFresh {
		x.setPaused(true)
	}
	x.followState()
	return isFresh && x.aborted.Err() == nil
}

// catchUp reports whether the node has applied all that the leader had proposed before the call. A read wouldn't do,
// since the leader's EndExec may not be committed yet. So a command goes through the log, which has no effect by now.
func (x *run) catchUp(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	_, err := x.r.propose(ctx, &fsm.BeginMigration{ExecRef: x.r.ref(x.id)})
	return err == nil
}

// followState ends the run if the state has dropped its exec, or needs the files for something else.
func (x *run) followState() {
	self := x.r.o.Cluster.Self()
	listed := false
	why := ""
	x.r.withBot(func(s *fsm.State, b *fsm.Bot) {
		var record fsm.Exec
		if record, listed = b.Exec(x.id, self); listed {
			why = s.WhyExecEnds(b, record)
		}
	})
	if !listed {
		x.abort(errCutOff)
	} else if why != "" {
		x.end(errors.New(why))
	}
}

// end tells the command to end. A paused command is killed, since it would have to run to handle a signal.
func (x *run) end(why error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.isPaused {
		x.abort(why)
	} else {
		x.stop(why)
	}
}

func (x *run) paused() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.isPaused
}

// setPaused pauses or resumes the command, if it has started. One that is being killed stays as it is.
func (x *run) setPaused(paused bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	started := x.processes.Load()
	if started == nil || paused == x.isPaused || x.aborted.Err() != nil {
		return
	}
	x.isPaused = paused
	if paused {
		(*started).Pause()
	} else {
		(*started).Resume()
	}
}
