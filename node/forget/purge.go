package forget

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
)

// PurgedFile is an empty file in the data directory. Its modification time is when the log was last purged: replaced by
// a snapshot, with all older entries and snapshots deleted. Without the file, a node that restarts more often than it
// purges would never purge.
const PurgedFile = "purged"

// purgeInterval returns how often the log is to be purged: once in the shortest period of any bot.
func (e *Eraser) purgeInterval(s *fsm.State) (every time.Duration, bounded bool) {
	for _, name := range s.BotNames() {
		p, ok := period(s.Bot(name), e.InBackups)
		if !ok {
			continue
		}
		if !bounded || p < every {
			every = p
			bounded = true
		}
	}
	return every, bounded
}

// lastPurge returns the time of the last purge. In a directory that has had none the count begins now.
func (e *Eraser) lastPurge() time.Time {
	if e.Dir != "" {
		if info, err := os.Stat(filepath.Join(e.Dir, PurgedFile)); err == nil {
			return info.ModTime()
		}
	}
	return e.markPurged()
}

func (e *Eraser) purge(ctx context.Context) error {
	if err := e.Raft.Purge(ctx); err != nil {
		return fmt.Errorf("can't purge the Raft log: %w", err)
	}
	if e.StoodDown != nil {
		e.StoodDown()
	}
	e.purged = e.markPurged()
	return nil
}

// markPurged records the present as the time of the last purge, and returns it.
func (e *Eraser) markPurged() time.Time {
	if e.Dir != "" {
		if err := os.WriteFile(filepath.Join(e.Dir, PurgedFile), nil, 0o600); err != nil {
			e.Log.Debug("can't save the time of the last Raft log purge", zap.Error(err))
		}
	}
	return time.Now().Round(0) // without the monotonic reading, so that a machine's sleep counts, too
}
