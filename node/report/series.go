package report

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/node/status"
)

// SeriesFile is the file in the data directory that has the node's series store: the counts for the console's charts.
// It isn't synced, and a damaged file is ignored, since the other nodes have the same counts.
const SeriesFile = "series.json.gz"

const (
	// copyEvery is how often a node copies the other nodes' counts. If a node is killed, what it has counted since the
	// last copy is lost.
	copyEvery = 15 * time.Second
	// saveEvery is how often the series store is written if it has changed.
	saveEvery = time.Minute
	// usageEvery is how often the workers' memory and CPU are recorded. The supervisors measure as often.
	usageEvery = 5 * time.Second
)

// Series implements admin.History.
func (h *History) Series(ctx context.Context, bot, handler string, span time.Duration) api.Series {
	h.copySeries(ctx, askTimeout)
	h.collect(ctx)
	out := h.Recorder.Series.Query(bot, handler, span)
	// The stored happenings also have the nodes' starts that the timeline has dropped, which marks needs.
	_, all := h.stored()
	for _, event := range h.merged.List(nil) {
		all[event.ID] = event
	}
	out.Marks = marks(slices.Collect(maps.Values(all)), bot, out.Points[0].AtMS)
	return out
}

// marks returns a bot's deploys, take-overs and outages from a time on, the oldest first. A node's start is
// a deploy if it had another version before.
func marks(all []api.Happening, bot string, fromMS int64) []api.Happening {
	slices.SortFunc(all, func(x, y api.Happening) int {
		return cmp.Or(cmp.Compare(x.AtMS, y.AtMS), cmp.Compare(x.ID, y.ID))
	})
	out := []api.Happening{}
	versions := make(map[string]string)
	for _, event := range all {
		marked := false
		switch event.Kind {
		case api.HappenedStart:
			marked = versions[event.Node] != event.Version
			versions[event.Node] = event.Version
		case api.HappenedDeploy, api.HappenedRollback, api.HappenedTakeover:
			marked = event.Bot == bot
		case api.HappenedDown:
			marked = true
		}
		if marked && event.AtMS >= fromMS {
			out = append(out, event)
		}
	}
	return out
}

// recordUsage records the memory and CPU of the workers that this node serves, until ctx ends.
func (h *History) recordUsage(ctx context.Context) {
	pause.Every(ctx, usageEvery, func(time.Time) {
		served := h.served.Load()
		if served == nil {
			return
		}
		measured := served.usage()
		h.State.View(func(s *fsm.State) {
			for _, name := range s.BotNames() {
				h.Recorder.Series.CountUsage(s.Bot(name), measured)
			}
		})
	})
}

// copySeries takes what has changed in the other nodes' series.
func (h *History) copySeries(ctx context.Context, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	h.Peers.Each(func(id, addr string) {
		for more := true; more; {
			known, _ := h.copied.Load(id)
			cursor, _ := known.(status.Cursor)
			a, err := h.Peers.Ask(ctx, addr, peers.Request{Kind: "ledger", After: &cursor})
			if err != nil || a.Periods == nil {
				return // the node is down, or its version has no series store
			}
			h.Recorder.Series.Merge(a.Periods.List)
			h.copied.Store(id, a.Periods.Cursor)
			more = a.Periods.More
		}
	})
}

// answerSeries answers a request for the changes of this node's series store.
func (h *History) answerSeries(_ context.Context, req peers.Request) (peers.Answer, error) {
	return peers.Answer{Periods: new(h.Recorder.Series.After(*cmp.Or(req.After, new(status.Cursor))))}, nil
}

// syncSeries keeps copies of the other nodes' counts, until ctx ends.
func (h *History) syncSeries(ctx context.Context) {
	pause.Every(ctx, copyEvery, func(time.Time) { h.copySeries(ctx, copyEvery) })
}

// saveSeries reads the series store of the node's last process, and writes it now and then and when ctx ends.
func (h *History) saveSeries(ctx context.Context) {
	if h.Dir == "" {
		return
	}
	path := filepath.Join(h.Dir, SeriesFile)
	store := h.Recorder.Series
	if err := readSeries(path, store); err != nil && !errors.Is(err, fs.ErrNotExist) {
		h.Log.Info("can't read the console's saved chart data", zap.Error(err))
	}
	var saved status.Cursor
	save := func(time.Time) {
		if len(store.After(saved).List) == 0 {
			return
		}
		cursor, err := writeSeries(path, store)
		if err != nil {
			h.Log.Debug("can't save the console's chart data", zap.Error(err))
			return
		}
		saved = cursor
	}
	pause.Every(ctx, saveEvery, save)
	save(time.Now())
}

// writeSeries writes a series store's pages one after the other, and returns how far they go.
func writeSeries(path string, l *status.SeriesStore) (status.Cursor, error) {
	var b bytes.Buffer
	w, _ := gzip.NewWriterLevel(&b, gzip.BestSpeed) // the level is valid
	page := status.Periods{More: true}
	for page.More {
		page = l.After(page.Cursor)
		_ = json.NewEncoder(w).Encode(page.List) // plain fields, to memory
	}
	_ = w.Close()
	return page.Cursor, os.WriteFile(path, b.Bytes(), 0o600)
}

func readSeries(path string, l *status.SeriesStore) error {
	b, err := os.ReadFile(path) //nolint:gosec // in the node's own directory
	if err != nil {
		return err
	}
	r, err := gzip.NewReader(bytes.NewReader(b))
	if err != nil {
		return err
	}
	for dec := json.NewDecoder(r); dec.More(); {
		var list []status.Period
		if err := dec.Decode(&list); err != nil {
			return err
		}
		l.Merge(list)
	}
	return nil
}
