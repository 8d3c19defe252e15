package fsm

import "slices"

// The restart of a worker may wait for a quiet moment, in which no user is in the middle of using the bot. The node of
// the active copy sees what users do, and reports when the wait is over.

// WaitLimit is how long a restart may wait for a quiet moment: a number of milliseconds, or one of the constants.
type WaitLimit int64

// The values of WaitLimit that aren't a number of milliseconds.
const (
	NoWait      WaitLimit = 0
	DefaultWait WaitLimit = -1 // the limit that the active copy's supervisor has set
)

// wireLast stores the limit as the last field of a command. NoWait is left out.
func (l *WaitLimit) wireLast(x codec) {
	if x.hasMore(*l != NoWait) {
		x.int(l)
		x.require(*l != NoWait && *l >= DefaultWait, "invalid time to wait for a quiet moment")
	}
}

// QuietWait is a restart that waits for a quiet moment. Meanwhile the active copy serves as if it were up to date. The
// zero value means that no restart waits.
type QuietWait struct {
	// Copy is the id of the active copy, and Version is the version of the restart. The wait ends when that copy is no
	// longer active, or when the consumer's version has changed.
	Copy, Version uint64
	Limit         WaitLimit
	// For describes, for people, what is still in use. Until is the latest end of the wait, in Unix milliseconds. Both
	// are empty until the copy's node has reported.
	For   string
	Until int64
}

// WaitsForQuiet reports whether a restart waits for a quiet moment.
func (c *Consumer) WaitsForQuiet() bool { return c.Quiet.Copy != 0 }

// beginQuietWait makes a fail-back, or a restart that has just raised the consumer's version, wait for a quiet moment.
func (c *Consumer) beginQuietWait(limit WaitLimit) {
	if active := c.inState(CopyActive); active != nil && limit != NoWait {
		c.Quiet = QuietWait{Copy: active.ID, Version: c.Version, Limit: limit}
	}
}

// beginQuietWaitsAt lets the active copies of a node that is being drained stay until a quiet moment.
func (s *State) beginQuietWaitsAt(node string) {
	for _, b := range s.bots {
		for _, c := range b.ofWorker {
			if active := c.inState(CopyActive); active != nil && active.Node.ID == node && !c.WaitsForQuiet() {
				c.beginQuietWait(DefaultWait)
			}
		}
	}
}

// staysUntilQuiet reports whether a copy's node drains, and the copy waits for a quiet moment before it leaves.
func (x reconciler) staysUntilQuiet(cp *Copy) bool {
	n := x.s.node(cp.Node)
	if !x.s.hasRules(rulesQuietDrain) || n == nil || !n.Draining || cp.State != CopyActive || !x.isWorker() {
		return false
	}
	if x.movesWithMain() {
		return slices.ContainsFunc(x.b.consumersThatMoveTogether(), (*Consumer).WaitsForQuiet)
	}
	return x.WaitsForQuiet()
}

// dropNeedlessWait ends the wait for a quiet moment if the wait has lost its purpose: the copy is no longer active, a
// later restart has followed, the copy has to leave anyway, or the copy needs no replacement any more.
func (x reconciler) dropNeedlessWait() {
	active := x.inState(CopyActive)
	sameCopy := active != nil && active.ID == x.Quiet.Copy
	isToMove := sameCopy && (x.b.Home.IsReturning || x.staysUntilQuiet(active))
	isToBeReplaced := isToMove || (sameCopy && x.isOld(active))
	if !isToBeReplaced || x.Quiet.Version != x.Version || x.mustLeave(active) {
		x.Quiet = QuietWait{}
	}
}

// ReportUse says what a restart is still waiting for. If For is empty, the command ends the wait.
//
// Guard: the restart with this Version is waiting for the copy with this ID. If a late repeat brings back an old
// report, the node sends the right one again.
type ReportUse struct {
	ConsumerRef
	ID, Version uint64
	For         string
	Until       int64
	// Left is, at the end of a wait, how much of its limit is unused. It is set only from RulesSharedWait on.
	Left WaitLimit
}

func (c *ReportUse) wire(x codec) {
	c.ConsumerRef.wire(x)
	x.uint(&c.ID)
	x.uint(&c.Version)
	x.string(&c.For)
	x.int(&c.Until)
	c.Left.wireLast(x)
}

func (c *ReportUse) apply(s *State) Result {
	return c.change(s, func(b *Bot, consumer *Consumer) Result {
		wait := &consumer.Quiet
		if !consumer.WaitsForQuiet() || wait.Copy != c.ID || wait.Version != c.Version {
			return noCopy
		}
		if c.For == "" {
			*wait = QuietWait{}
			if consumer.IsSupervised() && s.hasRules(RulesSharedWait) {
				b.mainConsumer().Rollout.wait = c.Left
			}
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

func (s *State) wireQuietWaits(x codec) {
	for _, c := range s.allConsumers() {
		x.int(&c.deployWait)
		x.uint(&c.Quiet.Copy)
		x.uint(&c.Quiet.Version)
		x.int(&c.Quiet.Limit)
		x.string(&c.Quiet.For)
		x.int(&c.Quiet.Until)
	}
}
