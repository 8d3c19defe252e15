package status

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard"
)

// Sizes of a recorder's rings. Warnings have their own ring, so that a flood of them doesn't push out a
// node's death.
const (
	maxHappenings = 300
	maxWarnings   = 100
)

// moveWindow is the window within which take-overs of the same kind count as one happening. After a death
// they come milliseconds apart, or seconds with many sessions.
const moveWindow = 5 * time.Second

// Recorder remembers what one process of a node sees: its counters, and the happenings for the console's timeline, such
// as starts, deaths, moves of shards and warnings. Its methods may be called from any goroutine, and don't block.
type Recorder struct {
	// Series has the counts of the last day.
	Series *SeriesStore

	self fsm.NodeRef

	mu       sync.Mutex // guards what follows
	seq      uint64     // number of the last change to either ring
	seen     ring       // the happenings other than warnings
	warnings ring
	bots     map[string]*botCounters

	forgotten int64 // see ForgetErrors

	silent   map[fsm.NodeRef]span // for each process that this one had a link to, when that link was last down
	answered time.Time            // when a leader last answered this node; zero for never
	lapse    span                 // the last finished time without a leader's answer
	outage   span                 // the part of lapse in which no other node had an answer either
	lapsed   chan struct{}        // capacity 1: a lapse has ended

	wasAnswered chan struct{} // capacity 1: a leader has answered
}

// NewRecorder makes the recorder of a process.
func NewRecorder(self fsm.NodeRef) *Recorder {
	return &Recorder{
		Series: newSeriesStore(self), self: self, seen: ring{max: maxHappenings}, warnings: ring{max: maxWarnings},
		bots: make(map[string]*botCounters), silent: make(map[fsm.NodeRef]span), lapsed: make(chan struct{}, 1),
		wasAnswered: make(chan struct{}, 1),
	}
}

// ring holds the newest happenings, the oldest first.
type ring struct {
	max  int
	list []ringItem
}

// ringItem is a happening with the number of its last change.
type ringItem struct {
	seq uint64
	api.Happening
}

func (r *ring) add(n ringItem) {
	if len(r.list) == r.max {
		r.list = slices.Delete(r.list, 0, 1)
	}
	r.list = append(r.list, n)
}

// add records a happening. If it has no id, it gets one that is unique to this process.
func (r *Recorder) add(to *ring, h api.Happening) {
	r.seq++
	if h.ID == "" {
		h.ID = fmt.Sprintf("%s/%d/%d", r.self.ID, r.self.Inc, r.seq)
	}
	to.add(ringItem{r.seq, withoutErrorUpTo(h, r.forgotten)})
}

// happened records a happening that several nodes may see, under an id that is the same on all of them.
func (r *Recorder) happened(h api.Happening, about any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	h.ID = fmt.Sprintf("%s/%v", h.Kind, about)
	if slices.ContainsFunc(r.seen.list, func(n ringItem) bool { return n.ID == h.ID }) {
		return
	}
	r.add(&r.seen, h)
}

// Started notes that this process runs a version of the program.
func (r *Recorder) Started(version string) {
	r.happened(api.Happening{
		AtMS: time.Now().UnixMilli(), Kind: api.HappenedStart, Node: r.self.ID, Version: version,
	}, r.self)
}

// Leads notes that a node leads in a term.
func (r *Recorder) Leads(id string, term uint64) {
	r.happened(api.Happening{AtMS: time.Now().UnixMilli(), Kind: api.HappenedLeader, Node: id}, term)
}

// Ended notes the end of another process. planned means that the process had announced it.
func (r *Recorder) Ended(peer fsm.NodeRef, planned bool, at time.Time) {
	kind := api.HappenedDeath
	if planned {
		kind = api.HappenedStop
	}
	r.happened(api.Happening{AtMS: at.UnixMilli(), Kind: kind, Node: peer.ID}, peer)
}

// Arrived implements shard.Observer: it notes that events of a shard flow here.
func (r *Recorder) Arrived(ref fsm.ShardRef, t shard.Takeover) {
	r.mu.Lock()
	defer r.mu.Unlock()
	h := api.Happening{
		AtMS: t.At.UnixMilli(), Kind: kindOf(t.Why), Node: r.self.ID, From: t.From.ID, Bot: ref.Bot,
		Shards: []int{int(ref.Shard.Index)}, SilenceMS: milliseconds(t.Gap),
	}
	if last := r.sameMove(&h); last != nil {
		r.seq++
		last.seq = r.seq
		// Copy: reports may still be reading the old slice.
		last.Shards = append(slices.Clone(last.Shards), h.Shards...)
		last.SilenceMS = max(last.SilenceMS, h.SilenceMS)
		return
	}
	r.add(&r.seen, h)
}

// sameMove finds the happening that a shard's arrival belongs to, or nil.
func (r *Recorder) sameMove(h *api.Happening) *ringItem {
	for i := len(r.seen.list) - 1; i >= 0; i-- {
		n := &r.seen.list[i]
		if h.AtMS-n.AtMS > moveWindow.Milliseconds() {
			return nil
		}
		if n.Kind == h.Kind && n.Bot == h.Bot && n.From == h.From && !slices.Contains(n.Shards, h.Shards[0]) {
			return n
		}
	}
	return nil
}

func kindOf(w fsm.Why) string {
	switch w {
	case fsm.WhyFailover:
		return api.HappenedTakeover
	case fsm.WhyTakeover, fsm.WhyHandoff:
		return api.HappenedMove
	}
	return api.HappenedPlaced
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
