package history

import (
	"context"
	"encoding/json"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
)

// The leader writes the timeline into the first bot's store, so that it survives a restart of all
// nodes.
const (
	timelineKeys = fsm.TimelinePrefix
	// timelineLife is how long a stored happening is kept.
	timelineLife = 14 * 24 * time.Hour
	// keepEvery is how often the leader stores new happenings, and keepMost how many at a time.
	keepEvery = 5 * time.Second
	keepMost  = 20
	// keepAgain is the minimum time between two stored versions of a repeated warning.
	keepAgain = 10 * time.Minute
)

// Keep stores the timeline while this node leads, until ctx ends.
func (h *History) Keep(ctx context.Context) {
	pause.Every(ctx, keepEvery, func(time.Time) {
		if h.State.Freshness().Leader == h.ID {
			h.keepOnce(ctx)
		}
	})
}

func (h *History) keepOnce(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, keepEvery)
	defer cancel()
	h.recollect(ctx)
	if !h.keepNews(ctx) {
		h.Log.Debug("the timeline isn't kept: the cluster takes no writes")
	}
}

// keepNews stores the happenings whose record is missing or stale. It returns false if a write fails.
func (h *History) keepNews(ctx context.Context) bool {
	bot, kept := h.kept()
	if bot == "" {
		return true
	}
	erased := h.erased()
	written := 0
	for _, event := range h.book.Timeline(nil) {
		was, known := kept[event.ID]
		if known && (event.Times <= was.Times || event.AtMS-was.AtMS < keepAgain.Milliseconds()) {
			continue
		}
		if h.erasingAfter(erased) {
			return true // the list may have errors that the state has just dropped
		}
		value, err := json.Marshal(event)
		if err != nil || len(timelineKeys)+len(event.ID) > fsm.MaxKey {
			continue
		}
		if _, err := h.State.WriteKV(ctx, &fsm.KVWrite{Bot: bot, Change: fsm.KVChange{
			Key: timelineKeys + event.ID, Value: value, Expires: event.AtMS + timelineLife.Milliseconds(),
		}}); err != nil {
			return false
		}
		if written++; written == keepMost {
			break // the rest follows in the next round
		}
	}
	return true
}

// kept returns the stored happenings by id, and the bot whose store holds them.
func (h *History) kept() (bot string, kept map[string]admin.Happening) {
	var records [][]byte
	h.State.View(func(s *fsm.State) {
		if names := s.BotNames(); len(names) > 0 {
			bot = names[0]
			for _, item := range s.Bot(bot).KVScan(timelineKeys, "") {
				records = append(records, item.Value)
			}
		}
	})
	kept = make(map[string]admin.Happening, len(records))
	for _, raw := range records {
		var event admin.Happening
		if json.Unmarshal(raw, &event) == nil && event.ID != "" {
			kept[event.ID] = event
		}
	}
	return bot, kept
}
