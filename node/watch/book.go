package watch

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/botnode/botnode/admin"
)

// maxTimeline is how many happenings a book keeps.
const maxTimeline = 400

// Book merges the nodes' reports. It keeps the happenings of nodes that have died since.
type Book struct {
	mu     sync.Mutex // guards what follows
	places map[string]Place
	all    map[string]admin.Happening // by id

	forgotten int64 // see ForgetErrors
}

// Place returns how far a node's news have been read.
func (b *Book) Place(node string) Place {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.places[node]
}

// Take adds the news of a node.
func (b *Book) Take(node string, r Report) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.all == nil {
		b.places, b.all = make(map[string]Place), make(map[string]admin.Happening)
	}
	b.places[node] = r.Place
	for _, h := range r.News {
		// If several nodes saw a happening, the earliest time is the most accurate. A repeated warning
		// takes the latest time.
		if was, known := b.all[h.ID]; known && was.AtMS < h.AtMS && h.Kind != admin.HappenedWarning {
			h.AtMS = was.AtMS
		}
		b.all[h.ID] = withoutErrorUpTo(h, b.forgotten)
	}
}

// Timeline returns the newest happenings, newest first, and forgets the others. more adds happenings
// from the replicated state.
func (b *Book) Timeline(more []admin.Happening) []admin.Happening {
	b.mu.Lock()
	defer b.mu.Unlock()
	list := slices.DeleteFunc(more, func(h admin.Happening) bool { _, known := b.all[h.ID]; return known })
	list = slices.AppendSeq(list, maps.Values(b.all))
	slices.SortFunc(list, func(x, y admin.Happening) int {
		return cmp.Or(cmp.Compare(y.AtMS, x.AtMS), cmp.Compare(x.ID, y.ID))
	})
	for _, h := range list[min(maxTimeline, len(list)):] {
		delete(b.all, h.ID)
	}
	return list[:min(maxTimeline, len(list))]
}

// Activity sums up the nodes' counters, by bot.
func Activity(reports []Report) []admin.Activity {
	sums := make(map[string]*admin.Activity)
	handlers := make(map[string]map[string]*turns)
	for _, r := range reports {
		for name, b := range r.Bots {
			a := sums[name]
			if a == nil {
				a = &admin.Activity{
					Bot: name, Events: make([]uint32, window), Answers: make([]uint32, window), Failures: make([]uint32, window),
					Limited: make(map[string]int64),
				}
				sums[name], handlers[name] = a, make(map[string]*turns)
			}
			addTo(a.Events, b.Events)
			addTo(a.Answers, b.Answers)
			addTo(a.Failures, b.Failures)
			a.Waiting += b.Waiting
			for scope, n := range b.Limited {
				a.Limited[scope] += n
			}
			for handled, t := range b.Handlers {
				mergeInto(handlers[name], handled, &t)
			}
		}
	}
	out := []admin.Activity{}
	for _, name := range slices.Sorted(maps.Keys(sums)) {
		a := sums[name]
		a.Handlers = handlerActivities(handlers[name])
		out = append(out, *a)
	}
	return out
}

// mergeInto adds turns to a handler's sum.
func mergeInto(sums map[string]*turns, handler string, t *turns) {
	if sums[handler] == nil {
		sums[handler] = new(turns)
	}
	sums[handler].merge(t)
}

// handlerActivities describes handlers by their turns, the busiest first.
func handlerActivities(sums map[string]*turns) []admin.HandlerActivity {
	out := []admin.HandlerActivity{}
	for name, t := range sums {
		out = append(out, admin.HandlerActivity{
			Name: name, Count: t.Count, Failed: t.Failed, P50MS: t.quantile(0.5), P95MS: t.quantile(0.95),
		})
	}
	slices.SortFunc(out, func(x, y admin.HandlerActivity) int {
		return cmp.Or(cmp.Compare(y.Count, x.Count), cmp.Compare(x.Name, y.Name))
	})
	return out
}

func addTo(sum, more []uint32) {
	for i := range min(len(sum), len(more)) {
		sum[i] += more[i]
	}
}
