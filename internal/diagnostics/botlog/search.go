package botlog

import (
	"context"
	"regexp"
	"slices"
	"strings"
)

const (
	// PageLines bounds the lines of a page, and pageCost their Cost, so that a page fits a message between nodes.
	PageLines = 2000
	pageCost  = 512 << 10
	// pageSegments bounds the segments that are read for a page, so that a rare pattern doesn't delay the answer.
	pageSegments = 16
	// A Query with Events finds at most eventLines lines of each event, and the first eventLineBytes bytes of each.
	eventLines     = 20
	eventLineBytes = 500
)

// Query selects lines.
type Query struct {
	Bot string `json:"bot"`
	// After leaves out the lines up to that time, in Unix nanoseconds.
	After int64 `json:"after,omitempty"`
	// Until, unless it is 0, leaves out the lines after that time.
	Until int64 `json:"until,omitempty"`
	// Grep is a regular expression that a line's text has to match. The text of a line of botnode's own may also match
	// with OwnPrefix before it.
	Grep string `json:"grep,omitempty"`
	// LinesBefore and LinesAfter ask for lines of context around each match. Began is the After of the reader's first
	// page: he hasn't seen the matches up to that time.
	LinesBefore int   `json:"lines_before,omitempty"`
	LinesAfter  int   `json:"lines_after,omitempty"`
	Began       int64 `json:"began,omitempty"`
	// Last asks only for the times of that many of the newest lines.
	Last int `json:"last,omitempty"`
	// Events asks for the lines that the listeners of these events have printed, in place of the program's output.
	Events []uint64 `json:"events,omitempty"`
}

// Result is a store's answer to a Query.
type Result struct {
	// Lines are a page of the oldest lines that match. They are all matches up to the time Through. More says that
	// later lines haven't been looked at.
	Lines   []Line `json:"lines,omitempty"`
	Through int64  `json:"through,omitempty"`
	More    bool   `json:"more,omitempty"`
	// Times answers Query.Last, in no order.
	Times []int64 `json:"times,omitempty"`
	// Damaged says that some lines couldn't be read. Off says that the node has no store.
	Damaged bool `json:"damaged,omitempty"`
	Off     bool `json:"off,omitempty"`
	// CannotWrite says that the newest lines are lost, because the last write has failed.
	CannotWrite bool `json:"cannot_write,omitempty"`
	// Removed is set if the store has removed lines that came after Query.After.
	Removed Removal `json:"removed,omitzero"`
	// DroppedAt is the time of the first line of kind Dropped that Query.Grep has left out, or 0.
	DroppedAt int64 `json:"dropped_at,omitempty"`
	// KnowsUntil is always true. Only nodes of version 0.5 read it.
	KnowsUntil bool `json:"knows_until,omitempty"`
}

// search is a Query that is being answered.
type search struct {
	Query
	Result
	store    *Store
	segments []segment // those that may have lines after Query.After
	earlier  []segment // those that may have lines up to Query.After
	pattern  *regexp.Regexp
	found    map[uint64]int // counts the lines of each of Query.Events
	cost     int            // of Result.Lines
	around   surroundings
}

// Search answers a query. It finds all lines that were added before the call.
func (s *Store) Search(ctx context.Context, q Query) (_ Result, err error) {
	se := &search{Query: q, store: s, found: make(map[uint64]int)}
	if se.pattern, err = regexp.Compile(q.Grep); err != nil {
		return Result{}, err
	}
	for _, event := range q.Events {
		se.found[event] = 0
	}
	s.flush()
	se.CannotWrite = s.isFailing()
	se.KnowsUntil = true
	se.findSegments()
	if q.Last > 0 {
		se.readTimes(ctx)
	} else {
		se.readPage(ctx)
	}
	return se.Result, ctx.Err()
}

// findSegments takes what the search needs from the store. No later line than Through is in the segments.
func (se *search) findSegments() {
	s := se.store
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.removed.Through > se.After {
		se.Removed = s.removed
	}
	end := s.written
	if se.Until != 0 {
		end = min(end, se.Until)
	}
	se.Through = max(end, se.After)
	if end <= se.After {
		return
	}
	for i, seg := range s.segments {
		if seg.first <= se.After {
			se.earlier = append(se.earlier, seg)
		}
		hasEnded := i+1 < len(s.segments) && s.segments[i+1].first <= se.After
		if !hasEnded && seg.first <= end {
			se.segments = append(se.segments, seg)
		}
	}
}

// read calls f with a segment's lines that are of the bot, and of the sort that is asked for.
func (se *search) read(seg segment, f func(Line)) {
	err := se.store.read(seg, func(l Line) {
		if se.concerns(&l) {
			f(l)
		}
	})
	if err != nil {
		se.Damaged = true
	}
}

func (se *search) concerns(l *Line) bool {
	if l.Bot != "" && l.Bot != se.Bot {
		return false
	}
	if len(se.Events) > 0 {
		count, wanted := se.found[l.Event]
		return wanted && count <= eventLines
	}
	return l.Event == 0
}

// isInRange reports whether a line's time is asked for, and within the page.
func (se *search) isInRange(l *Line) bool { return l.At > se.After && l.At <= se.Through }

func (se *search) matches(l *Line) bool {
	if se.Grep == "" || se.pattern.MatchString(l.Text) {
		return true
	}
	return l.IsOwn() && se.pattern.MatchString(OwnPrefix+l.Text)
}

func (se *search) readTimes(ctx context.Context) {
	for _, seg := range slices.Backward(se.segments) {
		lacking := se.Last - len(se.Times)
		if lacking == 0 || ctx.Err() != nil {
			return
		}
		var times []int64
		se.read(seg, func(l Line) {
			if se.isInRange(&l) && se.matches(&l) {
				times = append(times, l.At)
			}
		})
		se.Times = append(se.Times, times[max(len(times)-lacking, 0):]...)
	}
}

func (se *search) readPage(ctx context.Context) {
	if se.HasContext() {
		se.recallSurroundings()
	}
	for i, seg := range se.segments {
		if se.More || ctx.Err() != nil {
			return
		}
		if i == pageSegments && len(se.Events) == 0 {
			se.endPageBefore(seg.first)
			return
		}
		se.read(seg, se.consider)
	}
}

// consider adds a line to the page if it is wanted.
func (se *search) consider(l Line) {
	if !se.isInRange(&l) {
		return
	}
	isMatch := se.matches(&l)
	isWanted := isMatch
	if se.HasContext() {
		isWanted = se.around.take(&se.Query, &l, isMatch)
	}
	if isWanted {
		se.addToPage(l)
	} else if l.Kind == Dropped && se.DroppedAt == 0 {
		se.DroppedAt = l.At
	}
}

func (se *search) endPageBefore(at int64) {
	se.More = true
	se.Through = at - 1
}

func (se *search) addToPage(l Line) {
	if len(se.Lines) == PageLines || se.cost >= pageCost {
		se.endPageBefore(l.At)
		return
	}
	if l.Event != 0 {
		se.shorten(&l)
	}
	se.keep(&l)
	for i := range l.Leading {
		se.keep(&l.Leading[i])
	}
	se.Lines = append(se.Lines, l)
}

// keep counts a line of the page, and copies its texts. The copies let go of the line's frame, so that a page of rare
// lines doesn't keep all frames in memory.
func (se *search) keep(l *Line) {
	l.Bot = ""
	l.Kind = strings.Clone(l.Kind)
	l.Host = strings.Clone(l.Host)
	l.Part = strings.Clone(l.Part)
	l.Text = strings.Clone(l.Text)
	se.cost += Cost(l.Text)
}

// shorten applies the limits for the lines of an event. The first line that is too many becomes one of kind Dropped.
func (se *search) shorten(l *Line) {
	se.found[l.Event]++
	if l.Kind == Dropped || se.found[l.Event] > eventLines {
		se.found[l.Event] = eventLines + 1
		l.Kind = Dropped
		l.Text = ""
	}
	if len(l.Text) > eventLineBytes {
		l.Text = strings.ToValidUTF8(l.Text[:eventLineBytes], "") + "..."
	}
}
