package filehistory

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/storage/disk"
	"github.com/botnode/botnode/internal/storage/offsite"
	"github.com/botnode/botnode/internal/workerfiles/versions"
	"github.com/botnode/botnode/node/backup"
	"github.com/botnode/botnode/replica"
)

const (
	// uploadEvery leaves time for an upload that hangs, and for its repeat, within the minute that may be lost.
	uploadEvery = 15 * time.Second
	// An upload may take uploadTimeout, and the time that its bytes need at slowestUpload, in bytes per second.
	uploadTimeout = 20 * time.Second
	slowestUpload = 32 << 10
	// chainTime is the age at which a chain of patches is replaced, since a restore downloads each of them.
	chainTime = 2 * time.Hour
)

// Uploader keeps the newest files of all bots in the bucket of the backups, while this node leads. All fields are
// required.
type Uploader struct {
	Schedule  backup.Schedule
	State     *replica.Replica
	ClusterID func() string
	// Leads reports whether this node leads, and in which term.
	Leads func() (term uint64, leads bool)
	// Seal returns how a backup is encrypted now.
	Seal func() backupfile.Seal
	// Tried is called with the result of each pass.
	Tried func(error)
	Log   *zap.Logger

	term   uint64            // of the last pass
	chains map[string]*chain // by bot
	// hasSurplus means that the bucket may have patches that are no longer needed.
	hasSurplus bool
}

// chain is what this node has uploaded of one bot since it last sent all of its files.
type chain struct {
	firstIndex uint64
	begun      time.Time
	keyID      string // of its first patch
	last       versions.Version
}

// Run uploads until ctx ends.
func (u *Uploader) Run(ctx context.Context) {
	u.chains = map[string]*chain{}
	hasFailed := false
	pause.Every(ctx, uploadEvery, func(time.Time) {
		err := u.pass(ctx)
		if ctx.Err() != nil {
			return
		}
		if err != nil && !hasFailed {
			u.Log.Warn("failed to copy the bot's newest files to S3", zap.String("code", "backup_copy_failed"),
				zap.Stringer("to", u.Schedule.Bucket), zap.Error(err))
		}
		hasFailed = err != nil
		u.Tried(err)
	})
}

// pass uploads what has changed since the last pass.
func (u *Uploader) pass(ctx context.Context) error {
	term, leads := u.Leads()
	// A trial restore, whose bots are held, may have production's bucket in its settings.
	mayUpload := leads && u.State.Released()
	if !mayUpload || term != u.term {
		clear(u.chains) // another leader removes them from the bucket, and may have done so between two passes
	}
	u.term = term
	if !mayUpload {
		return nil
	}
	var all []versions.Version
	index := u.State.View(func(s *fsm.State) { all = Current(s) })
	return u.send(ctx, index, all)
}

// send gets the files that all bots have at an index into the bucket, and removes what that makes needless.
func (u *Uploader) send(ctx context.Context, index uint64, all []versions.Version) (err error) {
	before := len(u.chains)
	maps.DeleteFunc(u.chains, func(bot string, _ *chain) bool {
		return !slices.ContainsFunc(all, func(v versions.Version) bool { return v.Bot == bot })
	})
	u.hasSurplus = u.hasSurplus || len(u.chains) < before
	for _, v := range all {
		v.Index = index
		v.At = time.Now().UnixMilli()
		err = errors.Join(err, u.update(ctx, &v))
	}
	if err != nil || !u.hasSurplus {
		return err
	}
	// The removal of a long chain takes several passes, so that it delays no upload.
	limited, cancel := context.WithTimeout(ctx, uploadEvery/2)
	defer cancel()
	err = u.prune(limited, index)
	u.hasSurplus = limited.Err() != nil
	if err != nil && !u.hasSurplus {
		u.Log.Warn("failed to remove earlier files of the bot from S3", zap.String("code", "backup_prune_failed"),
			zap.Stringer("from", u.Schedule.Bucket), zap.Error(err))
	}
	return nil
}

// update gets a version into the bucket.
func (u *Uploader) update(ctx context.Context, v *versions.Version) error {
	if c := u.chains[v.Bot]; c != nil {
		if !v.IsSameAs(&c.last) { // also before a new chain, whose upload may take long
			if err := u.upload(ctx, &c.last, v); err != nil {
				return err
			}
			c.last = *v
		}
		isOld := time.Since(c.begun) >= min(chainTime, u.Schedule.Reach())
		isLong := isOld && c.last.Index != c.firstIndex
		hasRetiredKey := c.keyID != u.Seal().KeyID && v.Index != c.firstIndex
		if !isLong && !hasRetiredKey {
			return nil
		}
	}
	keyID := u.Seal().KeyID
	if err := u.upload(ctx, new(versions.Version), v); err != nil {
		return err
	}
	u.chains[v.Bot] = &chain{firstIndex: v.Index, begun: time.Now(), keyID: keyID, last: *v}
	u.hasSurplus = true
	return nil
}

// upload stores the patch between two versions. It has the form of a backup, and so the same keys and checksums.
func (u *Uploader) upload(ctx context.Context, from, next *versions.Version) error {
	file, err := disk.NewScratch(u.Schedule.Dir, ".botnode-patch-*")
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // it is a temporary file
	header := backupfile.Header{Cluster: u.ClusterID(), Index: next.Index, Created: time.UnixMilli(next.At).UTC()}
	w, err := backupfile.NewWriter(file, header, u.Seal())
	if err != nil {
		return err
	}
	if err := errors.Join(versions.Write(w, from, next), w.Close()); err != nil {
		return err
	}
	size, err := file.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, uploadTimeout+time.Duration(size/slowestUpload)*time.Second)
	defer cancel()
	bucket, err := u.Schedule.Bucket.Open(ctx)
	if err != nil {
		return err
	}
	patch := offsite.Patch{Cluster: header.Cluster, Bot: next.Bot, From: from.Index, To: next.Index}
	return bucket.Upload(ctx, patch.Name(), file, size)
}

// prune removes the patches from before this node's chains, and those up to an index of bots that have no chain. So it
// spares those of a later leader.
func (u *Uploader) prune(ctx context.Context, index uint64) error {
	bucket, err := u.Schedule.Bucket.Open(ctx)
	if err != nil {
		return err
	}
	all, err := bucket.Patches(ctx, u.ClusterID())
	for _, p := range all {
		needed := index
		if c := u.chains[p.Bot]; c != nil {
			needed = c.firstIndex
		}
		if p.To < needed && err == nil {
			err = bucket.Remove(ctx, p.Name())
		}
	}
	return err
}
