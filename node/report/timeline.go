package report

import (
	"context"
	"encoding/json"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
)

// The leader writes the timeline into the first bot's store, so that it survives a restart of all
// nodes.
const (
	timelineKeys = fsm.TimelinePrefix
	// timelineLife is how long a stored happening is kept.
	timelineLife = 14 * 24 * time.Hour
	// storeEvery is how often the leader stores new happenings, and storeBatch how many at a time.
	storeEvery = 5 * time.Second
	storeBatch = 20
	// storeAgainAfter is the minimum time between two stored versions of a repeated warning.
	storeAgainAfter = 10 * time.Minute
)

// storeTimeline stores the timeline while this node leads, until ctx ends.
func (h *History) storeTimeline(ctx context.Context) {
	pause.Every(ctx, storeEvery, func(time.Time) {
		if h.State.Freshness().Leader == h.Self.ID {
			h.storeOnce(ctx)
		}
	})
}

func (h *History) storeOnce(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, storeEvery)
	defer cancel()
	h.collect(ctx)
	if !h.storeChanges(ctx) {
		h.Log.Debug("can't save the web console's timeline: the cluster is not accepting writes")
	}
}

// storeChanges stores the happenings whose record is missing or stale. It returns false if a write fails.
func (h *History) storeChanges(ctx context.Context) bool {
	bot, kept := h.stored()
	if bot == "" {
		return true
	}
	erased := h.erased()
	written := 0
	for _, event := range h.merged.List(nil) {
		if was, known := kept[event.ID]; known && !worthStoringAgain(&event, &was) {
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
		written++
		if written == storeBatch {
			break // the rest follows in the next round
		}
	}
	return true
}

// worthStoringAgain reports whether a happening has been repeated since its stored version, and that version is old
// enough to be replaced.
func worthStoringAgain(event, stored *api.Happening) bool {
	return event.Times > stored.Times && event.AtMS-stored.AtMS >= storeAgainAfter.Milliseconds()
}

// stored returns the stored happenings by id, and the bot whose store holds them.
func (h *History) stored() (bot string, kept map[string]api.Happening) {
	var records [][]byte
	h.State.View(func(s *fsm.State) {
		if names := s.BotNames(); len(names) > 0 {
			bot = names[0]
			for _, item := range s.Bot(bot).KVScan(timelineKeys, "") {
				records = append(records, item.Value)
			}
		}
	})
	kept = make(map[string]api.Happening, len(records))
	for _, raw := range records {
		var event api.Happening
		if json.Unmarshal(raw, &event) == nil && event.ID != "" {
			kept[event.ID] = event
		}
	}
	return bot, kept
}
