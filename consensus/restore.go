package consensus

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/storage/durable"
)

// Errors of a restore.
var (
	// ErrNotRestored says that nothing was restored, and nothing has changed.
	ErrNotRestored = errors.New("backup not restored")
	// ErrRestoreUnfinished says that this node has a restored state that the cluster may not have committed.
	ErrRestoreUnfinished = errors.New("a backup restore was interrupted after it had replaced this node's state")
	// ErrRestoring rejects a leadership transfer or a member change while this node restores.
	ErrRestoring = errors.New("a backup is being restored: wait until it finishes")
)

// Restoration is a state that is to replace the cluster's.
type Restoration struct {
	Body io.Reader
	Size int64
	// Index is the lowest index for the restored state. The state is always at least restoreGap above the end of the
	// log.
	Index uint64
	// Check, if set, is called last, when all committed entries are applied and no more can commit. If it returns an
	// error, nothing is restored. It must be quick.
	Check func() error
}

// checkPatience bounds the wait, before Check, for committed entries to be applied. The wait blocks raft's main loop.
const checkPatience = 5 * time.Second

// RestoreSnapshot replaces the whole cluster's state with a saved one, on the leader. Proposals in flight are lost, or
// are applied to the restored state.
//
// A restore is the only change of the state that no majority agrees to first: the leader loads the snapshot, and then
// the followers install it. A leader that is deposed in between holds a state that was never committed, and would apply
// its successor's entries to that state. So the leader first writes a mark to its disk. If the leader can't finish the
// restore, its process ends, and Open refuses to start if the mark shows an unfinished restore. Leadership transfers
// and member changes are rejected during a restore.
func (r *Raft) RestoreSnapshot(ctx context.Context, to Restoration) error {
	if !r.IsLeader() {
		return fmt.Errorf("%w: %w", ErrNotRestored, ErrNotLeader)
	}
	if err := r.Verify(ctx); err != nil {
		return fmt.Errorf("%w: %w", ErrNotRestored, err)
	}
	b := &restoreBody{from: to.Body}
	err := r.await(ctx, func() error {
		if err := pause.Until(ctx, r.tenure.TryLock); err != nil { // not Lock: see pause.Mutex
			return err
		}
		defer r.tenure.Unlock()
		r.snapshots.exclusive.Lock()
		defer r.snapshots.exclusive.Unlock()
		defer r.snapshots.scheduleNext()
		return r.restore(to, b)
	})
	if err != nil && !b.giveUp() {
		return fmt.Errorf("%w: %w", ErrNotRestored, err)
	}
	if err != nil {
		return fmt.Errorf("can't restore the snapshot: %w", err)
	}
	return nil
}

// restore runs the restore, and ends the process if the outcome is unknown.
func (r *Raft) restore(to Restoration, b *restoreBody) error {
	mark, err := r.newRestoreMark()
	if err != nil {
		return err
	}
	b.begin = func() error {
		if err := r.finalCheck(to.Check); err != nil {
			return err
		}
		return r.markRestore(mark)
	}
	index := max(to.Index, r.LastIndex()+restoreGap)
	err = r.raft.Restore(&raft.SnapshotMeta{Version: raft.SnapshotVersionMax, Size: to.Size, Index: index}, b, 0)
	if !b.giveUp() {
		r.applyPending()
		return err
	}
	if err != nil {
		if left, bad := r.restoreLeft(mark); bad == nil && !left && r.ctx.Err() == nil {
			b.undo() // no snapshot was written (a full disk, say), so nothing has changed
			r.applyPending()
			return errors.Join(err, r.unmarkRestore())
		}
		if r.ctx.Err() == nil {
			r.fatal(fmt.Errorf("%w: %w", ErrRestoreUnfinished, err))
		}
		return err
	}
	return r.unmarkRestore()
}

// endUncommitted ends the process of a follower whose snapshot ends with an entry, at index, that the leader of term
// lacks. Such a snapshot is a restore that reached only a minority (see candidateTerm). The follower can't go back to
// its earlier state, because it has deleted entries that it had acknowledged.
func (r *Raft) endUncommitted(index, term uint64) error {
	if term < r.Term() {
		return nil // a deposed leader may lack what is committed, and raft refuses its request
	}
	err := fmt.Errorf("%w: the leader lacks entry %d", ErrContradicted, index)
	if index > r.CommitIndex() && !r.wasCommitted(index) { // raft's commit index is 0 after a start
		err = fmt.Errorf("%w, and the cluster has continued without it", ErrRestoreUnfinished)
		err = errors.Join(err, r.markRestore(restoreMark{}))
	}
	r.fatal(err)
	return err
}

// snapshotCommitted reports whether a leader has confirmed the newest snapshot. Until then the snapshot may be a
// restore that will fail, whose high index says nothing about the entries below it.
func (r *Raft) snapshotCommitted() bool { return r.store.Snapshots.Reach() <= r.CommitIndex() }

// applyPending proposes an empty entry after a failed restore, so that the entries which were pending at the restore
// are applied. Raft has reported those entries as aborted, and applies them only when a later entry that has a waiting
// caller is committed.
func (r *Raft) applyPending() { r.proposals.propose(nil) }

// restoreGap is how far above the leader's log a restored state is put. An absent node may have a longer log than the
// leader, with uncommitted entries. If that node installed a snapshot below the end of its log, raft would delete the
// log but remember its end, and the node would reject all later entries until it is restarted. A leader in a partition
// can append far fewer entries than restoreGap before its lease ends.
const restoreGap = 1 << 16

// finalCheck calls check once all committed entries are applied. It runs on raft's main loop, so nothing commits
// meanwhile.
func (r *Raft) finalCheck(check func() error) error {
	if check == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(r.ctx, checkPatience)
	defer cancel()
	if err := r.WaitApplied(ctx, r.raft.AppliedIndex()); err != nil {
		return err
	}
	return check()
}

// restoreBody is the snapshot that raft reads on its main loop. The first Read calls begin.
type restoreBody struct {
	from  io.Reader
	begin func() error

	mu     sync.Mutex // guards what follows
	begun  bool
	gaveUp bool
}

// Read implements io.Reader.
func (b *restoreBody) Read(p []byte) (int, error) {
	if err := b.start(); err != nil {
		return 0, err
	}
	return b.from.Read(p)
}

// start calls b.begin the first time. It fails if the restore was given up.
func (b *restoreBody) start() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.gaveUp {
		return ErrNotRestored
	}
	if b.begun {
		return nil
	}
	if err := b.begin(); err != nil {
		b.gaveUp = true
		return err
	}
	b.begun = true
	return nil
}

// giveUp cancels the restore unless it has begun, and reports whether it has begun.
func (b *restoreBody) giveUp() (begun bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.gaveUp = !b.begun
	return b.begun
}

// undo records that the restore, though begun, has changed nothing.
func (b *restoreBody) undo() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.begun = false
	b.gaveUp = true
}

// restoreFile exists from the moment a restore may change the state until the restore is committed.
const restoreFile = "restoring.json"

// restoreMark is the content of restoreFile: the snapshots that existed before the restore.
type restoreMark struct {
	Snapshots []string `json:"snapshots"`
}

// newRestoreMark lists the existing snapshots.
func (r *Raft) newRestoreMark() (mark restoreMark, err error) {
	list, err := r.store.Snapshots.List()
	mark.Snapshots = []string{}
	for _, s := range list {
		mark.Snapshots = append(mark.Snapshots, s.ID)
	}
	return mark, err
}

// markRestore writes restoreFile.
func (r *Raft) markRestore(mark restoreMark) error {
	if r.opts.Memory != nil {
		return nil // the state in memory ends with the process
	}
	b, err := json.Marshal(mark)
	if err != nil {
		return err
	}
	return durable.WriteFile(r.opts.Dir, restoreFile, b)
}

// restoreLeft reports whether a restore has left a snapshot.
func (r *Raft) restoreLeft(mark restoreMark) (bool, error) {
	list, err := r.store.Snapshots.List()
	return len(list) > 0 && !slices.Contains(mark.Snapshots, list[0].ID), err
}

// unmarkRestore removes restoreFile.
func (r *Raft) unmarkRestore() error {
	if r.opts.Memory != nil {
		return nil
	}
	return durable.Remove(r.opts.Dir, restoreFile)
}

// checkRestore refuses to start from a restored snapshot that the cluster may not have committed.
func (r *Raft) checkRestore() error {
	if r.opts.Memory != nil {
		return nil
	}
	b, err := os.ReadFile(filepath.Join(r.opts.Dir, restoreFile))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var mark restoreMark
	if err := json.Unmarshal(b, &mark); err != nil {
		return fmt.Errorf("%w: %s: %w", ErrRestoreUnfinished, restoreFile, err)
	}
	list, err := r.store.Snapshots.List()
	if err != nil {
		return fmt.Errorf("can't list snapshots: %w", err)
	}
	if len(list) > 0 && !slices.Contains(mark.Snapshots, list[0].ID) {
		if r.othersHaveQuorum(list[0].Configuration) && !r.wasCommitted(list[0].Index) {
			return ErrRestoreUnfinished
		}
	}
	return r.unmarkRestore()
}

// wasCommitted reports whether a later append recorded index as committed. For the index of the restored snapshot, that
// proves that the cluster accepted the restore.
func (r *Raft) wasCommitted(index uint64) bool {
	return r.store.Committed() >= index
}

// othersHaveQuorum reports whether the other voters could have elected a leader without this node. c is the
// configuration at the restore, during which members don't change.
//
// The others can't elect a leader if this node is the only voter, or one of two. In that case this node's restored
// snapshot is valid, whoever leads next. If this node leads again, the others install the snapshot. If the other voter
// leads, it has the snapshot already, since this node votes for no candidate without it.
func (r *Raft) othersHaveQuorum(c raft.Configuration) bool {
	voters := 0
	others := 0
	for _, s := range c.Servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if string(s.ID) != r.opts.ID {
			others++
		}
	}
	return 2*others > voters
}
