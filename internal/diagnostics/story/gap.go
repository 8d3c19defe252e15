package story

import (
	"slices"
	"time"
)

// Gap is a period of time for which a node may lack the records of events.
type Gap struct {
	Node string
	// From is zero if the gap has no beginning.
	From, Until time.Time
	Cause       Cause
	// SeenOnly says that the missing records are only those of events at which no handler acted or failed.
	SeenOnly bool
}

// Cause says why records may be missing.
type Cause string

// The causes of a gap.
const (
	Killed      Cause = "killed"       // the node ended without writing its last records
	Overflow    Cause = "overflow"     // records came faster than the disk took them
	WriteFailed Cause = "write_failed" // the disk was full, or failed
	Damaged     Cause = "damaged"      // a file can't be read, or its key is lost
	Expired     Cause = "expired"      // the records' time is over
	Full        Cause = "full"         // the bound in bytes was reached
	Off         Cause = "off"          // the node kept no stories
	TooLarge    Cause = "too_large"    // the search found more bytes than an answer may have
)

func (s span) gap(cause Cause, c class) Gap {
	return Gap{From: time.Unix(0, s.from), Until: time.Unix(0, s.until), Cause: cause, SeenOnly: c == seen}
}

// Overlaps reports whether the gap concerns the times that q asks for.
func (g Gap) Overlaps(q Query) bool {
	endsBefore := g.Until.Before(q.Since)
	beginsAfter := !q.Until.IsZero() && g.From.After(q.Until)
	return !endsBefore && !beginsAfter
}

const (
	// maxGaps is the longest list of gaps. Beyond it, the two oldest gaps are joined.
	maxGaps = 64
	// nearGaps is the distance up to which two gaps of one cause are joined.
	nearGaps = 5 * time.Second
)

// addGap returns a list that covers g as well.
func addGap(gaps []Gap, g Gap) []Gap {
	near := Query{Since: g.From.Add(-nearGaps), Until: g.Until.Add(nearGaps)}
	for i, old := range gaps {
		if old.Cause == g.Cause && old.SeenOnly == g.SeenOnly && old.Overlaps(near) {
			gaps[i] = old.join(g)
			return gaps
		}
	}
	if len(gaps) == maxGaps {
		gaps = slices.Replace(gaps, 0, 2, gaps[0].join(gaps[1]))
	}
	return append(gaps, g)
}

func (g Gap) join(o Gap) Gap {
	if o.From.Before(g.From) {
		g.From = o.From
	}
	g.Until = later(g.Until, o.Until)
	g.SeenOnly = g.SeenOnly && o.SeenOnly
	return g
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
