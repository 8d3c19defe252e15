package folder

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker"
)

// What was moved aside may be a key that has been replaced, or the data of a user who has asked to be forgotten. So it
// is kept only as long as the cluster's saved files.

const (
	asideLifetime = fsm.SavedFilesMS * time.Millisecond
	asideInterval = time.Minute

	// Version 0.5 has promised to keep its folders. So no folder expires sooner than asideLifetime after this notice.
	noticeName = "README.txt"
	noticeText = "botnode deletes each folder here after 7 days. Move what you want to keep elsewhere.\n"
)

// refresh moves aside what an operator has replaced since the bot ran on this node, so that it expires here too.
func (f *Folder) refresh(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, asideInterval)
	defer cancel()
	if !f.replication.NeedsRefresh(ctx) {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.runs) > 0 {
		return
	}
	if err := f.replication.Refresh(ctx); err != nil { // the bot's next start meets the error too, and reports it
		f.worker.Logger.Debug("can't update the files of an earlier run", zap.Error(err))
	}
}

// expireAside deletes the folders of botnode-aside whose time is up, and nothing that a person has put there.
func (f *Folder) expireAside(now time.Time) {
	dir := filepath.Join(f.worker.Dir, worker.AsideDir)
	entries, _ := os.ReadDir(dir) // as a rule there is no such folder
	if len(entries) == 0 {
		return
	}
	notice, err := os.Stat(filepath.Join(dir, noticeName))
	if errors.Is(err, fs.ErrNotExist) {
		_ = os.WriteFile(filepath.Join(dir, noticeName), []byte(noticeText), 0o600) // the next call tries again
	}
	if err != nil || now.Sub(notice.ModTime()) < asideLifetime {
		return
	}
	for _, entry := range entries {
		made, err := time.Parse(worker.AsideLayout, entry.Name())
		if err != nil || now.Sub(made) < asideLifetime {
			continue
		}
		at := filepath.Join(dir, entry.Name())
		if err := os.RemoveAll(at); err != nil {
			f.worker.Logger.Warn("can't delete files that were moved aside 7 days ago",
				zap.String("code", "aside_not_deleted"), zap.String("dir", at), zap.Error(err))
		} else {
			f.worker.Logger.Info("deleted files that were moved aside 7 days ago", zap.String("dir", at))
		}
	}
}
