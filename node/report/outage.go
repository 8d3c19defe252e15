package report

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/author/interactions"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/node/peers"
)

// AnsweredFile is an empty file in the data directory. Its modification time is when a leader last answered the node,
// which tells the next process when an outage began. It isn't synced: a time that is a little old does no harm.
const AnsweredFile = "answered"

// markAfter is the least time between two changes of AnsweredFile. A leader answers once a beat, so every second answer
// is saved. After a crash, an outage may seem two beats longer than it was.
const markAfter = pause.Beat * 3 / 2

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

// saveLastAnswered keeps the time for LastAnswered current, until ctx ends.
func (h *History) saveLastAnswered(ctx context.Context) {
	if h.Dir == "" {
		return
	}
	var marked time.Time
	for {
		select {
		case <-h.Recorder.Answered():
		case <-ctx.Done():
			return
		}
		at := h.Recorder.LastAnswered()
		if at.Sub(marked) < markAfter {
			continue
		}
		marked = at
		if err := touch(filepath.Join(h.Dir, AnsweredFile), at); err != nil {
			h.Log.Debug("can't save the time of the last leader contact", zap.Error(err))
		}
	}
}

// touch sets a file's modification time, and creates the file if it is missing.
func touch(path string, at time.Time) error {
	err := os.Chtimes(path, at, at)
	if errors.Is(err, fs.ErrNotExist) {
		return os.WriteFile(path, nil, 0o600)
	}
	return err
}

// detectOutages finds out, after each time in which no leader answered this node, whether the whole cluster was down.
// If so, and if this node leads, it puts the outage into the timeline. It runs until ctx ends.
func (h *History) detectOutages(ctx context.Context) {
	for {
		select {
		case <-h.Recorder.Lapsed():
		case <-ctx.Done():
			return
		}
		leads := h.Raft.IsLeader()
		once, cancel := context.WithTimeout(ctx, compareTimeout)
		h.Peers.Each(func(_, addr string) {
			if a, err := h.Peers.Ask(once, addr, peers.Request{Kind: "watch"}); err == nil && a.Watch != nil {
				h.Recorder.IntersectLapse(a.Watch.Lapse)
			}
		})
		cancel()
		if leads && h.Recorder.NoteOutage() >= interactions.AnswerWindow {
			// The outage has cost users their answers. Store it at once, or it would be forgotten if this node died
			// now.
			h.storeOnce(ctx)
		}
	}
}

// compareTimeout bounds the wait for the other nodes to say when they had no leader. A majority will answer, since it
// has just confirmed the leader.
const compareTimeout = 2 * time.Second

// Outages returns the times in which the cluster was down, the newest first. It includes outages that warnings have
// pushed out of the console's timeline.
func (h *History) Outages(ctx context.Context) []api.Happening {
	h.collect(ctx)
	_, all := h.stored()
	for _, recent := range h.merged.List(nil) {
		all[recent.ID] = recent
	}
	maps.DeleteFunc(all, func(_ string, one api.Happening) bool { return one.Kind != api.HappenedDown })
	return slices.SortedFunc(maps.Values(all), func(a, b api.Happening) int { return cmp.Compare(b.AtMS, a.AtMS) })
}
