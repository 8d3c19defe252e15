package history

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

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/node/watch"
)

// SeriesFile has the node's ledger, in the data directory. It isn't synced, and a damaged one is ignored: the other
// nodes have the same counts.
const SeriesFile = "series.json.gz"

const (
	// copyEvery is how often a node copies the others' counts. A killed node's counts of that time are lost.
	copyEvery = 15 * time.Second
	// saveEvery is how often the ledger is written if it has changed.
	saveEvery = time.Minute
)

// Series implements admin.History.
func (h *History) Series(ctx context.Context, bot, handler string, span time.Duration) admin.Series {
	h.copyLedgers(ctx, askTimeout)
	h.recollect(ctx)
	out := h.Own.Ledger.Series(bot, handler, span)
	// The store has the starts that have left the timeline.
	_, all := h.kept()
	for _, event := range h.book.Timeline(nil) {
		all[event.ID] = event
	}
	out.Marks = marks(slices.Collect(maps.Values(all)), bot, out.Points[0].AtMS)
	return out
}

// marks returns a bot's deploys, take-overs and outages from a time on, the oldest first. A node's start is
// a deploy if it had another version before.
func marks(all []admin.Happening, bot string, fromMS int64) []admin.Happening {
	slices.SortFunc(all, func(x, y admin.Happening) int {
		return cmp.Or(cmp.Compare(x.AtMS, y.AtMS), cmp.Compare(x.ID, y.ID))
	})
	out := []admin.Happening{}
	versions := make(map[string]string)
	for _, event := range all {
		marked := false
		switch event.Kind {
		case admin.HappenedStart:
			marked = versions[event.Node] != event.Version
			versions[event.Node] = event.Version
		case admin.HappenedDeploy, admin.HappenedTakeover:
			marked = event.Bot == bot
		case admin.HappenedDown:
			marked = true
		}
		if marked && event.AtMS >= fromMS {
			out = append(out, event)
		}
	}
	return out
}

// copyLedgers takes what has changed in the other nodes' ledgers.
func (h *History) copyLedgers(ctx context.Context, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	h.Peers.Each(func(id, addr string) {
		for more := true; more; {
			known, _ := h.copied.Load(id)
			place, _ := known.(watch.Place)
			a, err := h.Peers.Ask(ctx, addr, peers.Request{Kind: "ledger", After: &place})
			if err != nil || a.Periods == nil {
				return // the node is down, or its version has no ledger
			}
			h.Own.Ledger.Take(a.Periods.List)
			h.copied.Store(id, a.Periods.Place)
			more = a.Periods.More
		}
	})
}

// AnswerLedger answers a request for the changes of this node's ledger.
func (h *History) AnswerLedger(_ context.Context, req peers.Request) (peers.Answer, error) {
	return peers.Answer{Periods: new(h.Own.Ledger.After(*cmp.Or(req.After, new(watch.Place))))}, nil
}

// CopyLedgers keeps copies of the other nodes' counts, until ctx ends.
func (h *History) CopyLedgers(ctx context.Context) {
	pause.Every(ctx, copyEvery, func(time.Time) { h.copyLedgers(ctx, copyEvery) })
}

// SaveLedger reads the ledger of the node's last process, and writes it now and then and when ctx ends.
func (h *History) SaveLedger(ctx context.Context) {
	if h.Dir == "" {
		return
	}
	path, ledger := filepath.Join(h.Dir, SeriesFile), h.Own.Ledger
	if err := readLedger(path, ledger); err != nil && !errors.Is(err, fs.ErrNotExist) {
		h.Log.Info("the saved counts for the console's charts can't be read", zap.Error(err))
	}
	var saved watch.Place
	save := func(time.Time) {
		if len(ledger.After(saved).List) == 0 {
			return
		}
		place, err := writeLedger(path, ledger)
		if err != nil {
			h.Log.Debug("the counts for the console's charts aren't saved", zap.Error(err))
			return
		}
		saved = place
	}
	pause.Every(ctx, saveEvery, save)
	save(time.Now())
}

// writeLedger writes a ledger's parts one after the other, and returns how far they go.
func writeLedger(path string, l *watch.Ledger) (watch.Place, error) {
	var b bytes.Buffer
	w, _ := gzip.NewWriterLevel(&b, gzip.BestSpeed) // the level is valid
	part := watch.Periods{More: true}
	for part.More {
		part = l.After(part.Place)
		_ = json.NewEncoder(w).Encode(part.List) // plain fields, to memory
	}
	_ = w.Close()
	return part.Place, os.WriteFile(path, b.Bytes(), 0o600)
}

func readLedger(path string, l *watch.Ledger) error {
	b, err := os.ReadFile(path) //nolint:gosec // in the node's own directory
	if err != nil {
		return err
	}
	r, err := gzip.NewReader(bytes.NewReader(b))
	if err != nil {
		return err
	}
	for dec := json.NewDecoder(r); dec.More(); {
		var list []watch.Period
		if err := dec.Decode(&list); err != nil {
			return err
		}
		l.Take(list)
	}
	return nil
}
