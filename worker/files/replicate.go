package files

import (
	"context"
	"errors"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// After a failed cut, the next attempt waits idleFactor times as long as the failed one took. That keeps the attempts
// to a small share of the time.
const idleFactor = 20

// replicate takes a cut, which is a consistent reading of the worker's files, and commits it. If it can't, it records
// in the cluster that the files are unreplicated, and why. In both cases it then lets the waiting callers of commit go
// on.
func (f *folder) replicate(ctx context.Context) error {
	if f.claim.isLost() {
		return errClaimLost
	}
	if f.majorityStops() {
		return f.giveUp(ctx, errMajorityStops)
	}
	resuming := f.claim.files.Unreplicated != ""
	c := f.newCut(f.claim.files.Set)
	err := c.take(ctx)
	if errors.Is(err, fileset.ErrTooLarge) && f.makeRoom(ctx) {
		c = f.newCut(f.claim.files.Set)
		err = c.take(ctx)
	}
	if err == nil && resuming {
		// While the files were unreplicated, the bot's answers didn't wait, not even during the cut above. The commit
		// that calls the files replicated again must have the writes behind those answers. So callers are made to wait
		// again, and a second cut is taken.
		f.publish(func() { f.callersPass = false })
		c = f.newCut(c.set)
		err = c.take(ctx)
	}
	if err == nil {
		err = f.claim.retry(ctx, func() error { return f.claim.write(ctx, c.set) })
	}
	if err != nil {
		f.retryAt = time.Now().Add(idleFactor * time.Since(c.began))
		return f.giveUp(ctx, err)
	}
	if resuming {
		f.o.Logger.Info("the worker's files are replicated again")
	}
	f.publish(func() { f.committed = c.count })
	return nil
}

// giveUp records in the cluster that the files are unreplicated, and then lets the worker go on without replication.
func (f *folder) giveUp(ctx context.Context, why error) error {
	f.watcher.markAll()
	if ctx.Err() != nil { // a proposal may still be on its way
		return ctx.Err()
	}
	if f.callersPass && why.Error() == f.claim.files.Unreplicated { // the cluster knows already
		return nil
	}
	err := f.claim.retry(ctx, func() error { return f.claim.record(ctx, why.Error()) })
	if err != nil || f.callersPass {
		return err
	}
	f.o.Logger.Error("the worker's files are NOT replicated: what it writes from now on is only on this machine, "+
		"and no other node will run it; replication resumes by itself when the cause is gone",
		zap.String("code", "files_unreplicated"), zap.Error(why))
	f.publish(func() { f.callersPass = true })
	// From now on this disk's files count even after a power cut, so they are flushed. That may fail for the same cause
	// as the cut.
	_ = f.sync()
	return nil
}
