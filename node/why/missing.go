package why

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/internal/diagnostics/story"
)

// lossWords says why a node has lost records.
var lossWords = map[story.Cause]string{
	story.Killed:      "the node died before writing the records",
	story.Overflow:    "events arrived faster than the node could record them",
	story.WriteFailed: "a disk write failed",
	story.Damaged:     "a file is damaged",
	story.Expired:     "the records have expired",
	story.Full:        "the size limit for event records (--stories-size) was reached",
	story.Off:         "event recording is disabled on the node",
	story.TooLarge:    "the node's response would have been too large",
}

// missing returns sentences that say which nodes may lack records since a time. A node's losses with the same cause
// share a sentence. The expiry of old records isn't mentioned if the message or command that was found is newer than
// those records.
func (env *environment) missing(found *search, since time.Time) []string {
	out := []string{}
	for _, m := range found.Missing {
		reason := brief(m.Err)
		if m.Old {
			reason = "the node's version does not record events for `botnode why`"
		}
		out = append(out, fmt.Sprintf("the records of %s are missing: %s", m.Node, reason))
	}
	type loss struct {
		node     string
		cause    story.Cause
		seenOnly bool
	}
	var order []loss
	gaps := make(map[loss][]story.Gap)
	for _, g := range found.Gaps {
		if g.Until.Before(since) {
			continue
		}
		l := loss{g.Node, g.Cause, g.SeenOnly}
		if g.Cause != story.Expired {
			order = union(order, []loss{l})
			gaps[l] = append(gaps[l], g)
			continue
		}
		newer := func(f *facts) bool { return expectsAnswer(f.Type) && f.At.After(g.Until) }
		// A search of one day just touches the records that expire after one day, which isn't worth a sentence.
		if slices.ContainsFunc(found.events, newer) || g.Until.Sub(since) <= discordClockSkew {
			continue
		}
		// Expiry has one sentence for all nodes, with the latest of their times.
		l.node = "the nodes"
		if gaps[l] == nil || g.Until.After(gaps[l][0].Until) {
			order = union(order, []loss{l})
			gaps[l] = []story.Gap{g}
		}
	}
	for _, l := range order {
		what := "records"
		if l.seenOnly {
			what = "records of events that caused no request, write or error"
		}
		slices.SortFunc(gaps[l], func(a, b story.Gap) int { return b.Until.Compare(a.Until) })
		out = append(out, fmt.Sprintf("%s may lack %s %s: %s", l.node, what, list(gaps[l], env.period),
			cmp.Or(lossWords[l.cause], fmt.Sprint(l.cause))))
	}
	return out
}

func (env *environment) period(g story.Gap) string {
	if g.From.IsZero() {
		return fmt.Sprintf("until %s ago", env.age(g.Until))
	}
	return fmt.Sprintf("for the %s that ended %s ago", formatDuration(g.Until.Sub(g.From)), env.age(g.Until))
}
