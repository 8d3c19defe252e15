package history

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/interactions"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/node/peers"
)

// AnsweredFile is an empty file in the data directory. Its modification time is when a leader last answered the node,
// which tells the next process when an outage began. It isn't synced: a time that is a little old does no harm.
const AnsweredFile = "answered"

// markEvery is how often that time is written.
const markEvery = pause.Beat

// LastAnswered returns when a leader last answered the node whose data directory is dir; zero if that is unknown.
func LastAnswered(dir string) time.Time {
	if dir == "" {
		return time.Time{}
	}
	info, err := os.Stat(filepath.Join(dir, AnsweredFile))
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// Mark keeps the time for LastAnswered current, until ctx ends.
func (h *History) Mark(ctx context.Context) {
	if h.Dir == "" {
		return
	}
	marked := h.Own.LastAnswered()
	pause.Every(ctx, markEvery, func(time.Time) {
		at := h.Own.LastAnswered()
		if at.Equal(marked) {
			return
		}
		marked = at
		if err := touch(filepath.Join(h.Dir, AnsweredFile), at); err != nil {
			h.Log.Debug("the time of the leader's last answer isn't kept", zap.Error(err))
		}
	})
}

// touch sets a file's modification time, and creates the file if it is missing.
func touch(path string, at time.Time) error {
	err := os.Chtimes(path, at, at)
	if errors.Is(err, fs.ErrNotExist) {
		return os.WriteFile(path, nil, 0o600)
	}
	return err
}

// FollowOutages finds out, after each time in which no leader answered this node, whether the whole cluster was down.
// The leader puts that into the timeline. It runs until ctx ends.
func (h *History) FollowOutages(ctx context.Context) {
	for {
		select {
		case <-h.Own.Lapsed():
		case <-ctx.Done():
			return
		}
		leads := h.Raft.IsLeader()
		once, cancel := context.WithTimeout(ctx, compareTimeout)
		h.Peers.Each(func(_, addr string) {
			if a, err := h.Peers.Ask(once, addr, peers.Request{Kind: "watch"}); err == nil && a.Watch != nil {
				h.Own.Compare(a.Watch.Lapse)
			}
		})
		cancel()
		if leads && h.Own.NoteOutage() >= interactions.AnswerWindow {
			h.keepOnce(ctx) // it has cost users their answers, and would be forgotten if this node died now
		}
	}
}

// compareTimeout bounds the wait for the other nodes' lapses. A majority answers: it has just confirmed the leader.
const compareTimeout = 2 * time.Second
