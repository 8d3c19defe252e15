package inspect

import (
	"cmp"
	"iter"
	"slices"

	"github.com/botnode/botnode/admin/api"
)

// This file picks and merges the lines of several hosts, as tail and grep do. Its memory doesn't grow with a journal.

// numberedLine is a line whose number is one more than that of the host's line before it.
type numberedLine struct {
	api.LogLine
	number int
}

// selectLines returns the lines that a query wants, the oldest first. With q.Last, the sources begin at their newest.
func selectLines(sources []iter.Seq[numberedLine], q *api.LogsQuery) iter.Seq[numberedLine] {
	if q.Last > 0 {
		sources = lastMatches(sources, q)
	}
	var picked []iter.Seq[numberedLine]
	for _, source := range sources {
		picked = append(picked, withContext(source, q.Before, q.After))
	}
	return mergeByTime(picked)
}

// lastMatches reads sources that begin at their newest line, and returns them reversed, with only the last q.Last
// matches among them all.
func lastMatches(sources []iter.Seq[numberedLine], q *api.LogsQuery) (reversed []iter.Seq[numberedLine]) {
	var matches []*numberedLine
	for _, source := range sources {
		lines := slices.Collect(withContext(firstMatches(source, q.Last, q.Before), q.After, q.Before))
		slices.Reverse(lines)
		for i := range lines {
			if !lines[i].Context {
				matches = append(matches, &lines[i])
			}
		}
		reversed = append(reversed, slices.Values(lines))
	}
	slices.SortStableFunc(matches, func(a, b *numberedLine) int { return cmp.Compare(a.AtMS, b.AtMS) })
	for _, tooOld := range matches[:max(len(matches)-q.Last, 0)] {
		tooOld.Context = true
	}
	return reversed
}

// firstMatches ends a source after some matches and some further lines.
func firstMatches(source iter.Seq[numberedLine], matches, further int) iter.Seq[numberedLine] {
	return func(yield func(numberedLine) bool) {
		for line := range source {
			if matches == 0 {
				further--
			} else if !line.Context {
				matches--
			}
			if !yield(line) || matches+further == 0 {
				return
			}
		}
	}
}

// withContext drops the lines that are neither a match, nor close to one.
func withContext(source iter.Seq[numberedLine], before, after int) iter.Seq[numberedLine] {
	return func(yield func(numberedLine) bool) {
		var waiting []numberedLine
		trailing := 0
		for line := range source {
			waiting = append(waiting, line)
			switch {
			case !line.Context:
				trailing = after
			case trailing > 0:
				trailing--
			default:
				waiting = waiting[max(len(waiting)-before, 0):]
				continue
			}
			for _, wanted := range waiting {
				if !yield(wanted) {
					return
				}
			}
			waiting = nil
		}
	}
}

// mergeByTime keeps the order within each source.
func mergeByTime(sources []iter.Seq[numberedLine]) iter.Seq[numberedLine] {
	if len(sources) == 1 {
		return sources[0]
	}
	return func(yield func(numberedLine) bool) {
		next, stop := iter.Pull(mergeByTime(sources[1:]))
		defer stop()
		other, hasOther := next()
		for line := range sources[0] {
			for ; hasOther && other.AtMS < line.AtMS; other, hasOther = next() {
				if !yield(other) {
					return
				}
			}
			if !yield(line) {
				return
			}
		}
		for hasOther && yield(other) {
			other, hasOther = next()
		}
	}
}
