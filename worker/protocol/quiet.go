package protocol

import (
	"cmp"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/worker/link"
)

// A restart ends what the old copy has in memory: menus, forms, questions and music. So a restart waits for a quiet
// moment, when none of them has been used for a while. It doesn't wait until all of them are closed, because that may
// never happen.

// QuietAfter is how long nothing must have been used for a moment to count as quiet.
const QuietAfter = 30 * time.Second

// collectorDelay is how long after writing a menu a program may take to begin its collector.
const collectorDelay = time.Second

// quietWait is a copy's side of a restart's wait for a quiet moment. The replicated state has the other side
// (fsm.Consumer.Quiet).
type quietWait struct {
	// inUseUntil is QuietAfter after the last use of a menu, a form or a question.
	inUseUntil Time
	// collectorDueBy is collectorDelay after the last menu that the program has written.
	collectorDueBy Time
	// version identifies the last restart that has waited for this copy. Its wait ends at deadline at the latest.
	version  uint64
	deadline Time
	// isWaiting means that the state had that wait at the last step. A fail-back has no version of its own.
	isWaiting bool
	// call is the last proposal that tells the state what the restart waits for.
	call *Call
	// hurried means that the copy drains for a restart that was told not to wait. The drain then doesn't wait for
	// users either.
	hurried bool
}

// begin sets the deadline when the copy first sees that the restart with a version waits for it.
func (w *quietWait) begin(version uint64, now Time, longest time.Duration) {
	if w.version != version || !w.isWaiting {
		w.isWaiting = true
		w.version = version
		w.deadline = now + longest
		// Later menus don't count, or a busy panel would prolong the wait.
		w.inUseUntil = max(w.inUseUntil, w.collectorDueBy)
	}
}

// waitsFor says, in words for the status, what the restart still waits for; "" if the wait is over. voiceGuilds is the
// number of voice channels that the bot is in.
func (w *quietWait) waitsFor(h *Host, voiceGuilds int) string {
	if h.due(w.deadline) {
		return ""
	}
	if voiceGuilds > 0 {
		return "the bot is in " + plural.Of(voiceGuilds, "voice channel")
	}
	if !h.due(w.inUseUntil) {
		return "a menu, form or question was used in the last " + QuietAfter.String()
	}
	return ""
}

// longestQuietWait returns how long a restart with a limit may wait.
func longestQuietWait(limit fsm.WaitLimit, settings *link.Settings) time.Duration {
	if limit != fsm.DefaultWait {
		return millis(int64(limit))
	}
	if settings.Overlap { // the old copy lingers for its users instead
		return 0
	}
	return millis(settings.QuietTimeoutMS)
}

// NoteMenuUse records that a user has got, or has used, a menu or a form. That counts only without an add-on, which
// knows better: it reports the use only if something in the process's memory waits for the user. That report comes a
// moment after the user has seen the menu, so a restart that begins in between waits for it.
func (c *WorkerCopy) NoteMenuUse() {
	if c.addons.reportEvents() {
		cmp.Or(c.family.parent, c).quietWait.collectorDueBy = c.now() + collectorDelay
	} else {
		c.noteUse()
	}
}

// noteUse keeps a restart waiting. A child's restart is decided by its parent.
func (c *WorkerCopy) noteUse() {
	cmp.Or(c.family.parent, c).quietWait.inUseUntil = c.now() + QuietAfter
}

// checkQuietWait tells the replicated state what a restart waits for, and when the wait is over.
func (c *WorkerCopy) checkQuietWait(v *view) {
	w := &c.quietWait
	// The state counts the restarts that were asked for in the consumer's Version. A copy with a lower Version was
	// started before the last of them. NoDrainLimit means that the copy has to end before its successor serves.
	drainsForRestart := v.me.DrainLimit == fsm.NoDrainLimit && v.me.Version < v.consumer.Version
	restartHasWaited := w.version == v.consumer.Version
	w.hurried = drainsForRestart && !restartHasWaited

	recorded := v.consumer.Quiet
	// recorded.Copy is the copy for which a restart waits, if any does.
	w.isWaiting = w.isWaiting && recorded.Copy == c.ID
	if !c.host.committed(w.call) || recorded.Copy != c.ID {
		return
	}
	longest := longestQuietWait(recorded.Limit, &c.settings)
	self, _ := v.state.Node(c.host.Self.ID)
	leavesItsNode := v.bot.Home.IsReturning || self.Draining
	if recorded.Limit == fsm.DefaultWait && leavesItsNode { // no copy lingers for one on another node
		longest = millis(c.settings.QuietTimeoutMS)
	}
	w.begin(recorded.Version, c.now(), longest)
	if c.autoRestart.memoryCannotWait() {
		w.deadline = c.now()
	}
	voiceGuilds := c.voice.countGuilds(c.now())
	for _, child := range c.family.children {
		voiceGuilds += child.voice.countGuilds(c.now())
	}
	waitsFor := w.waitsFor(c.host, voiceGuilds)
	if waitsFor == "" || waitsFor != recorded.For { // the wait is over, or its reason has changed
		leftMS := (w.deadline - c.now()).Milliseconds()
		report := &fsm.ReportUse{
			ConsumerRef: c.Ref, ID: c.ID, Version: recorded.Version, For: waitsFor, Until: c.host.at.Wall + leftMS,
		}
		if waitsFor == "" {
			report.Left = fsm.WaitLimit(max(leftMS, 0))
			if longest == 0 { // nothing is used up, so the next parts mustn't be hurried
				report.Left = recorded.Limit
			}
		}
		w.call = c.host.propose(report)
	}
}
