package fsm

import "slices"

// A restart may wait for a quiet moment. The active copy's node sees what users do, and says when the wait is over.

// WaitLimit is how long a restart may wait for a quiet moment: a number of milliseconds, or one of the constants.
type WaitLimit int64

// The limits that are no time.
const (
	NoWait      WaitLimit = 0
	DefaultWait WaitLimit = -1 // as long as the active copy's supervisor has set
)

// encodeLast appends the limit to a command. Without one, the command has the bytes that older rules know.
func (l WaitLimit) encodeLast(w *writer) {
	if l != NoWait {
		w.int(int64(l))
	}
}

func (l *WaitLimit) decodeLast(r *reader) {
	if len(r.b) == 0 {
		return
	}
	*l = WaitLimit(r.int())
	if *l == NoWait || *l < DefaultWait {
		r.fail("invalid time to wait for a quiet moment")
	}
}

// QuietWait is a restart that waits. Meanwhile the active copy serves as if it were the newest. The zero value is none.
type QuietWait struct {
	// Copy is the active copy, and Version that of the restart. The wait ends when either is no longer so.
	Copy, Version uint64
	Limit         WaitLimit
	// For says for people what is in use, and Until is the latest end of the wait, in Unix milliseconds. Both are
	// empty until the copy's node has reported.
	For   string
	Until int64
}

// WaitsForQuiet reports whether a restart waits for a quiet moment.
func (c *Consumer) WaitsForQuiet() bool { return c.Quiet.Copy != 0 }

// beginQuietWait has the restart wait that has just raised the consumer's version.
func (c *Consumer) beginQuietWait(limit WaitLimit) {
	if active := c.in(CopyActive); active != nil && limit != NoWait {
		c.Quiet = QuietWait{Copy: active.ID, Version: c.Version, Limit: limit}
	}
}

// dropNeedlessWait ends a wait whose copy has to go anyway or may stay, or whose restart another one has followed.
func (x reconciler) dropNeedlessWait() {
	active := x.in(CopyActive)
	sameCopy := active != nil && active.ID == x.Quiet.Copy
	if !sameCopy || x.Quiet.Version != x.Version || x.leaves(active) || !x.isOld(active) {
		x.Quiet = QuietWait{}
	}
}

// ReportUse says what a restart still waits for, or with an empty For ends the wait.
//
// Guard: the restart of Version waits for the copy. The node corrects what a late repeat has changed.
type ReportUse struct {
	ConsumerRef
	ID, Version uint64
	For         string
	Until       int64
}

// Kind implements Command.
func (*ReportUse) Kind() Kind { return KindReportUse }

func (c *ReportUse) encode(w *writer) {
	c.ConsumerRef.encode(w)
	w.uint(c.ID)
	w.uint(c.Version)
	w.string(c.For)
	w.int(c.Until)
}

func (c *ReportUse) decode(r *reader) {
	c.ConsumerRef.decode(r)
	c.ID = r.uint()
	c.Version = r.uint()
	c.For = r.string()
	c.Until = r.int()
}

func (c *ReportUse) apply(s *State) Result {
	return c.change(s, func(_ *Bot, consumer *Consumer) Result {
		wait := &consumer.Quiet
		if !consumer.WaitsForQuiet() || wait.Copy != c.ID || wait.Version != c.Version {
			return noCopy
		}
		if c.For == "" {
			*wait = QuietWait{}
			return Result{}
		}
		wait.For = shorten(c.For)
		wait.Until = c.Until
		return Result{}
	})
}

func (s *State) anyQuietWait() bool {
	return slices.ContainsFunc(s.allConsumers(), func(c *Consumer) bool {
		return c.WaitsForQuiet() || c.deployWait != NoWait
	})
}

func (s *State) encodeQuietWaits(w *writer) {
	for _, c := range s.allConsumers() {
		w.int(int64(c.deployWait))
		w.uint(c.Quiet.Copy)
		w.uint(c.Quiet.Version)
		w.int(int64(c.Quiet.Limit))
		w.string(c.Quiet.For)
		w.int(c.Quiet.Until)
	}
}

func (s *State) decodeQuietWaits(r *reader) {
	for _, c := range s.allConsumers() {
		c.deployWait = WaitLimit(r.int())
		c.Quiet = QuietWait{
			Copy: r.uint(), Version: r.uint(), Limit: WaitLimit(r.int()), For: r.string(), Until: r.int(),
		}
	}
}
