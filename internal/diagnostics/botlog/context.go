package botlog

import "slices"

// leadingCost bounds the Cost of the lines of context before one match, so that a page fits a message between nodes.
const leadingCost = 128 << 10

// HasContext reports whether a query asks for lines around its matches.
func (q *Query) HasContext() bool { return q.Grep != "" && q.LinesBefore+q.LinesAfter > 0 }

// surroundings picks the lines of context, as grep does. It is given all lines, in their order.
type surroundings struct {
	skipped     []Line // the last lines that weren't wanted, for the next match
	skippedCost int
	trailing    int  // how many more lines are wanted for the last match
	isInGroup   bool // no line is left out between the last wanted line and skipped
}

// take reports whether a line is wanted, and sets its fields for that.
func (s *surroundings) take(q *Query, l *Line, isMatch bool) bool {
	l.Context = !isMatch
	switch {
	case isMatch:
		first := l
		if l.Leading = s.skipped; len(l.Leading) > 0 {
			first = &l.Leading[0]
		}
		first.BeginsGroup = !s.isInGroup
		*s = surroundings{trailing: q.LinesAfter, isInGroup: true}
		return true
	case s.trailing > 0:
		s.trailing--
		return true
	}
	s.skipped = append(s.skipped, *l)
	s.skippedCost += Cost(l.Text)
	for len(s.skipped) > q.LinesBefore || s.skippedCost > leadingCost {
		s.skippedCost -= Cost(s.skipped[0].Text)
		s.skipped = s.skipped[1:]
		s.isInGroup = false
	}
	return false
}

// recallSurroundings goes through the last lines before the page again. So the page continues the context of the one
// before it, without a state in the cursor.
func (se *search) recallSurroundings() {
	needed := se.LinesBefore + se.LinesAfter + 1
	var last []Line
	for _, seg := range slices.Backward(se.earlier) {
		var lines []Line
		se.read(seg, func(l Line) {
			if l.At <= se.After {
				lines = append(lines, l)
			}
		})
		lacking := needed - len(last)
		last = slices.Concat(lines[max(len(lines)-lacking, 0):], last)
		if len(last) == needed {
			break
		}
	}
	for _, l := range last {
		se.around.take(&se.Query, &l, l.At > se.Began && se.matches(&l))
	}
}
