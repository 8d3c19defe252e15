package status

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/botnode/botnode/admin/api"
)

// maxTimeline is how many happenings a timeline keeps.
const maxTimeline = 400

// Timeline merges the happenings that the nodes report. It keeps those of nodes that have died since.
type Timeline struct {
	mu      sync.Mutex // guards what follows
	cursors map[string]Cursor
	all     map[string]api.Happening // by id

	forgotten int64 // see ForgetErrors
}

// Cursor returns how far a node's changes have been read.
func (t *Timeline) Cursor(node string) Cursor {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.cursors[node]
}

// Merge adds the changes of a node.
func (t *Timeline) Merge(node string, r Update) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.all == nil {
		t.cursors = make(map[string]Cursor)
		t.all = make(map[string]api.Happening)
	}
	t.cursors[node] = r.Cursor
	for _, h := range r.Happenings {
		// If several nodes saw a happening, the earliest time is the most accurate. A repeated warning
		// takes the latest time.
		if was, known := t.all[h.ID]; known && was.AtMS < h.AtMS && h.Kind != api.HappenedWarning {
			h.AtMS = was.AtMS
		}
		t.all[h.ID] = withoutErrorUpTo(h, t.forgotten)
	}
}

// List returns the newest happenings, newest first, and forgets the others. more adds happenings
// from the replicated state.
func (t *Timeline) List(more []api.Happening) []api.Happening {
	t.mu.Lock()
	defer t.mu.Unlock()
	list := slices.DeleteFunc(more, func(h api.Happening) bool {
		_, known := t.all[h.ID]
		return known
	})
	list = t.withoutFalseDeaths(slices.AppendSeq(list, maps.Values(t.all)))
	slices.SortFunc(list, func(x, y api.Happening) int {
		return cmp.Or(cmp.Compare(y.AtMS, x.AtMS), cmp.Compare(x.ID, y.ID))
	})
	for _, h := range list[min(maxTimeline, len(list)):] {
		delete(t.all, h.ID)
	}
	return list[:min(maxTimeline, len(list))]
}

// withoutFalseDeaths drops the death of a process that has told some node of its planned stop. Another node may have
// missed that message, and so have recorded a death.
func (t *Timeline) withoutFalseDeaths(list []api.Happening) []api.Happening {
	wrong := make(map[string]bool)
	for _, h := range list {
		if h.Kind == api.HappenedStop {
			death := api.HappenedDeath + strings.TrimPrefix(h.ID, api.HappenedStop)
			wrong[death] = true
			delete(t.all, death)
		}
	}
	return slices.DeleteFunc(list, func(h api.Happening) bool { return wrong[h.ID] })
}

// Activity sums up the nodes' counters, by bot.
func Activity(reports []Update) []api.Activity {
	sums := make(map[string]*api.Activity)
	handlers := make(map[string]map[string]*runStats)
	for _, r := range reports {
		for name, b := range r.Bots {
			a := sums[name]
			if a == nil {
				a = &api.Activity{
					Bot: name, Events: make([]uint32, activitySeconds), Answers: make([]uint32, activitySeconds),
					Failures: make([]uint32, activitySeconds),
					Limited:  make(map[string]int64),
				}
				sums[name] = a
				handlers[name] = make(map[string]*runStats)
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
	out := []api.Activity{}
	for _, name := range slices.Sorted(maps.Keys(sums)) {
		a := sums[name]
		a.Handlers = handlerActivities(handlers[name])
		out = append(out, *a)
	}
	return out
}

// mergeInto adds runs to a handler's sum.
func mergeInto(sums map[string]*runStats, handler string, t *runStats) {
	if sums[handler] == nil {
		sums[handler] = new(runStats)
	}
	sums[handler].merge(t)
}

// handlerActivities describes handlers by their runs, the busiest first.
func handlerActivities(sums map[string]*runStats) []api.HandlerActivity {
	out := []api.HandlerActivity{}
	for name, t := range sums {
		out = append(out, api.HandlerActivity{
			Name: name, Count: t.Count, Failed: t.Failed, Unanswered: t.Unanswered,
			P50MS: t.quantile(0.5), P95MS: t.quantile(0.95),
		})
	}
	slices.SortFunc(out, func(x, y api.HandlerActivity) int {
		return cmp.Or(cmp.Compare(y.Count, x.Count), cmp.Compare(x.Name, y.Name))
	})
	return out
}

func addTo(sum, more []uint32) {
	for i := range min(len(sum), len(more)) {
		sum[i] += more[i]
	}
}
