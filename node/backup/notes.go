package backup

import (
	"context"
	"fmt"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/replica"
)

// note records a backup in the replicated state, for the status. It proposes nothing if the state has that backup or a
// newer one on record.
func (k *Keeper) note(ctx context.Context, name string, place fsm.BackupPlace) error {
	index, at, ok := backupfile.NamesOf(k.o.ClusterID()).Parse(name)
	mark := fsm.BackupMark{Index: index, At: at.UnixMilli(), Place: place}
	isNews := false
	applied := k.o.State.View(func(s *fsm.State) {
		isNews = s.BackupFacts().Noting(mark) != s.BackupFacts()
	})
	if !ok || index > applied { // with too high an index, no real backup would count as newer
		return fmt.Errorf("%w: %q is not the file name of a backup of this cluster", errs.ErrBadRequest, name)
	}
	if !isNews {
		return nil
	}
	if k.o.State.Freshness().Stale { // a backup is often saved during an outage, and must not wait for its end
		return errs.ErrNoQuorum
	}
	ctx, cancel := context.WithTimeout(ctx, replica.Timeout)
	defer cancel()
	_, err := k.o.State.Command(ctx, &fsm.NoteBackup{BackupMark: mark})
	return err
}

// NoteIfPossible records a backup for the status. After a failure, the status only shows an older one.
func (k *Keeper) NoteIfPossible(ctx context.Context, name string, place fsm.BackupPlace) {
	if err := k.note(ctx, name, place); err != nil {
		k.o.Log.Debug("can't record a backup for the status", zap.String("file", name), zap.Error(err))
	}
}

// NoteDownload implements admin.Archive.
func (k *Keeper) NoteDownload(ctx context.Context, name string) error {
	return k.note(ctx, name, fsm.BackupOnComputer)
}
