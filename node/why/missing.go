package why

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/internal/story"
)

// lossWords says why a node has lost records.
var lossWords = map[story.Cause]string{
	story.Killed:      "it died before it had written them",
	story.Overflow:    "they came faster than it could write them",
	story.WriteFailed: "it couldn't write to its disk",
	story.Damaged:     "a file is damaged",
	story.Expired:     "they have expired",
	story.Full:        "its bound on their size was reached",
	story.Off:         "it keeps no stories",
	story.TooLarge:    "its answer would have been too large",
}

// missing says whose records since a time may be missing. A node's losses of one cause share a sentence. That old
// records have expired is left out if there is a newer message or command.
func (w *world) missing(found *search, since time.Time) []string {
	out := []string{}
	for _, m := range found.Missing {
		reason := brief(m.Err)
		if m.Old {
			reason = "its version keeps no stories"
		}
		out = append(out, fmt.Sprintf("what %s has read and run is missing: %s", m.Node, reason))
	}
	type loss struct {
		node     string
		cause    story.Cause
		seenOnly bool
	}
	var order []loss
	gaps := make(map[loss][]story.Gap)
	for _, g := range found.Gaps {
		l := loss{g.Node, g.Cause, g.SeenOnly}
		switch {
		case g.Until.Before(since):
		case g.Cause != story.Expired:
			order, gaps[l] = union(order, []loss{l}), append(gaps[l], g)
		case slices.ContainsFunc(found.events, func(f *facts) bool { return asks(f.Type) && f.At.After(g.Until) }):
		case g.Until.Sub(since) > skew: // a search of a day touches the end of a day's records
			l.node = "the nodes"
			if gaps[l] == nil || g.Until.After(gaps[l][0].Until) {
				order, gaps[l] = union(order, []loss{l}), []story.Gap{g}
			}
		}
	}
	for _, l := range order {
		what := "records"
		if l.seenOnly {
			what = "records of events that nothing acted on"
		}
		slices.SortFunc(gaps[l], func(a, b story.Gap) int { return b.Until.Compare(a.Until) })
		out = append(out, fmt.Sprintf("%s may lack %s %s: %s", l.node, what, list(gaps[l], w.period),
			cmp.Or(lossWords[l.cause], fmt.Sprint(l.cause))))
	}
	return out
}

func (w *world) period(g story.Gap) string {
	if g.From.IsZero() {
		return fmt.Sprintf("until %s ago", w.age(g.Until))
	}
	return fmt.Sprintf("of the %s until %s ago", lasting(g.Until.Sub(g.From)), w.age(g.Until))
}
