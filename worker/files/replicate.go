package files

import (
	"context"
	"time"

	"go.uber.org/zap"
)

// idleFactor keeps the attempts to replicate again to a small share of the time.
const idleFactor = 20

// replicate commits a cut, or else the reason why there is none. Then it releases those who wait.
func (f *folder) replicate(ctx context.Context) error {
	if f.claim.isLost() {
		return errClaimLost
	}
	resuming := f.claim.files.Unreplicated != ""
	c := f.newCut(f.claim.files.Set)
	err := c.take(ctx)
	if err == nil && resuming {
		// Answers have passed meanwhile. The cut that calls the files replicated again must have their writes.
		f.publish(func() { f.unheld = false })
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

// giveUp lets the worker go on without replication, once the cluster knows.
func (f *folder) giveUp(ctx context.Context, why error) error {
	f.watcher.markAll()
	if ctx.Err() != nil { // a proposal may still be on its way
		return ctx.Err()
	}
	if f.unheld {
		return nil
	}
	if err := f.claim.retry(ctx, func() error { return f.claim.record(ctx, why.Error()) }); err != nil {
		return err
	}
	f.o.Logger.Error("the worker's files are NOT replicated: what it writes from now on is only on this machine, "+
		"and no other node will run it; replication resumes by itself when the cause is gone",
		zap.String("code", "files_unreplicated"), zap.Error(why))
	f.publish(func() { f.unheld = true })
	_ = f.sync() // the folder now stays even after a power cut. The cause may keep this from working, too
	return nil
}
