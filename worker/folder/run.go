package folder

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/botfiles"
)

// run is one program's use of the folder. The program is a copy of the worker, or an exec, which is an operator's
// command.
type run struct {
	folder *Folder
	at     *worker.Place

	// These are set by the steps of Open, so that Close undoes only the steps that were taken.
	release     worker.Run // keeps the release's folder from being deleted
	hasFiles    bool       // the mover has put the bot's files there
	replication worker.Run
	survey      worker.Run
}

// Open implements worker.Keeper. It finds the release's folder, moves the bot's files there, and brings the replicated
// ones up to date.
func (f *Folder) Open(ctx context.Context, at *worker.Place) (_ worker.Run, err error) {
	r := &run{folder: f, at: at}
	if f.acceptsDeploys() {
		if r.release, err = f.installer.Open(ctx, at); err != nil {
			return r, err
		}
		if err = f.moveIn(ctx, r); err != nil {
			return r, err
		}
	}
	if r.replication, err = f.replication.Open(ctx, at); err != nil {
		return r, err
	}
	r.survey = f.survey.Watch(at)
	return r, nil
}

// Started implements worker.Run.
func (r *run) Started(p worker.Processes) {
	r.replication.Started(p)
	r.survey.Started(p)
}

// Close implements worker.Run. It commits the replicated files a last time, moves the bot's files back to the working
// directory, and only then lets the release's folder go.
func (r *run) Close(ctx context.Context, killed bool) {
	if r.survey != nil {
		if r.folder.isSurveyed() { // the next start may be on another node, and needs the files that are new
			r.folder.updateSurvey(ctx, true)
		}
		r.survey.Close(ctx, killed)
	}
	if r.replication != nil {
		r.replication.Close(ctx, killed)
	}
	if r.hasFiles {
		r.folder.moveOut(ctx, r)
	}
	if r.release != nil {
		r.release.Close(ctx, killed)
	}
}

// moveIn gives a program the bot's files, as soon as the other programs allow that.
func (f *Folder) moveIn(ctx context.Context, r *run) error {
	seenWriting := f.survey.SeenWriting()
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.awaitTurn(ctx, r.at); err != nil {
		return err
	}
	if len(f.runs) == 0 {
		f.overlap = r.at.Overlap
	}
	served := f.installer.Served()
	if r.at.Release != 0 {
		served = append(served, r.at.Dir)
	}
	err := f.mover.Adopt(served)
	if err == nil {
		err = f.mover.Enter(r.at, botfiles.Start{SeenWriting: seenWriting, IsAlone: !f.releasesMayMeet(r.at)})
	}
	if err != nil {
		return fmt.Errorf("can't give release %d the bot's files: %w", r.at.Release, err)
	}
	r.hasFiles = true
	f.runs = append(f.runs, r)
	return nil
}

// moveOut undoes moveIn. If ctx ends while the replication still reads the files, they stay in the release until the
// next start of the bot or of the node.
func (f *Folder) moveOut(ctx context.Context, r *run) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.runs = slices.DeleteFunc(f.runs, func(other *run) bool { return other == r })
	close(f.ended)
	f.ended = make(chan struct{})
	f.mover.Leave(r.at)
	if len(f.runs) > 0 || f.replication.AwaitEnd(ctx) == nil {
		f.mover.BringHome()
	}
}

// awaitTurn returns when files may be moved. A program that can't join the others first waits for their end, and gives
// up f.mu meanwhile. Unless another goes on running, the replication has to be finished with the files too.
func (f *Folder) awaitTurn(ctx context.Context, at *worker.Place) error {
	for len(f.runs) > 0 {
		if f.mayJoin(at) {
			return nil
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if at.Overlap && !at.IsExec {
			f.endExecs()
		}
		ended := f.ended
		f.mu.Unlock()
		select {
		case <-ended:
		case <-ctx.Done():
		}
		f.mu.Lock()
	}
	return f.replication.AwaitEnd(ctx)
}

// errOverlapBegins ends an exec that has the bot's files themselves, while a copy with an overlap needs links to them.
var errOverlapBegins = errors.New("the bot starts with worker_overlap, which needs its files elsewhere")

// endExecs keeps a forgotten shell from holding up the bot's start.
func (f *Folder) endExecs() {
	for _, r := range f.runs {
		if r.at.EndExec != nil {
			r.at.EndExec(errOverlapBegins)
		}
	}
}

// mayJoin reports whether a program may start beside those that are running. Unless releases may meet, it may if all of
// them are in its own folder, and no two copies meet there that aren't parts.
func (f *Folder) mayJoin(at *worker.Place) bool {
	isInTheWay := func(other *run) bool {
		sharesFolder := other.at.Release == at.Release && (at.Release == 0 || other.at.Dir == at.Dir)
		isWholeCopy := !at.IsExec && at.Part == nil
		copiesMeet := isWholeCopy && !other.at.IsExec
		// A copy with an overlap will meet its successor, so it mustn't take over files that were moved for an exec.
		overlapMeetsExec := isWholeCopy && at.Overlap && other.at.IsExec
		return !sharesFolder || copiesMeet || overlapMeetsExec
	}
	return f.releasesMayMeet(at) || !slices.ContainsFunc(f.runs, isInTheWay)
}

// releasesMayMeet reports whether a program of another release may run on this node beside the one of a place. Parts
// are deployed one after the other, unless they have replicated files.
func (f *Folder) releasesMayMeet(at *worker.Place) bool {
	isSpread := at.Part != nil || at.Spreads
	return f.overlap || (isSpread && len(at.Files) == 0)
}
