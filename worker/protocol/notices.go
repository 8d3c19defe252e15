package protocol

import (
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/events/origin"
)

// A notice tells the user of an interaction that the worker won't answer it. It is due when the interaction's record
// says so. The state makes it due when a copy ends that the user waits for (awaited.go), and the node that has run a
// click makes it due when the click's menu has died.
//
// Any node may then send it, in the way in which any node may defer (deferrals.go). A notice is always a follow-up, and
// is preceded by a deferral if the interaction has no first answer yet. So it can't replace the program's answer, and
// an answer that comes later is delivered as after any other deferral.

// noticeAgainAfter is how long a host waits for the node that has claimed a notice, which may have died.
const noticeAgainAfter = 5 * time.Second

// watchDueNotices has the interactions watched again for which the end of a copy has made a notice due.
func (list *botInteractions) watchDueNotices(b *fsm.Bot) {
	if list.noticesDue == b.NoticesDue {
		return
	}
	list.noticesDue = b.NoticesDue
	for _, in := range list.all {
		if record := b.Deferral(in.recordName); record.AwaitsNotice() {
			list.startWatching(in)
		}
	}
}

// followNotice takes a notice one step further. ownChange is what this host has just made of the record, if anything.
func (d deferrer) followNotice(in *Interaction, r deferral.Record, age time.Duration, ownChange deferral.Record) {
	isClaimedByOther := r.NoticeStage == deferral.NoticeClaimed && ownChange.NoticeStage != deferral.NoticeClaimed
	needsDeferral := r.Type == 0 && !r.Answered && !in.Answered() && age < answerWindow
	switch {
	case needsDeferral && in.Kind != origin.Modal: // a form stays open instead, with its text and Discord's error
		d.proposeRecord(in, withDeferralForNotice(in, r))
	case r.Type != 0 && r.Outcome == deferral.Unsent:
		d.sendDeferral(in, r, age, ownChange.Rev)
	case ownChange.NoticeStage == deferral.NoticeClaimed:
		d.host.emit(SendNotice{Call: d.beginRequest(in), Interaction: in, Text: d.bot.Config.NoticeText(r.Notice)})
	case !isClaimedByOther || d.host.due(in.watch.changedAt+noticeAgainAfter):
		r.NoticeStage = deferral.NoticeClaimed
		d.proposeRecord(in, r)
	}
}

// withDeferralForNotice returns the record with the deferral that only its user will see the notice after.
func withDeferralForNotice(in *Interaction, r deferral.Record) deferral.Record {
	if in.Source != 0 {
		r.Type = deferral.DeferredUpdate
		return r
	}
	r.Type = deferral.Deferred
	r.Private = true
	return r
}

// watchForDeadMenu is called when the copy begins an interaction. The node can't know which message a collector serves.
// So a menu counts as dead if its message is older than the copy, and no listener answers a click on it.
func (r *interactionRuns) watchForDeadMenu(v *view, in *Interaction) {
	at := r.host.at
	tookOverAt := at.Wall - (at.Now - r.status.tookOverAt).Milliseconds()
	isOld := in.Source != 0 && in.Source.Time().UnixMilli() < tookOverAt && r.menus.lastWrite(in) == 0
	in.run.mayBeDeadMenu = in.Kind == origin.Component && isOld && v.bot.Config.NoticeText(deferral.DeadMenu) != ""
	if in.run.mayBeDeadMenu {
		r.host.interactionsOf(in.Bot).startWatching(in)
	}
}

// awaitsMenuVerdict reports whether a click on an old menu has no answer so far, and can still get the notice.
func (in *Interaction) awaitsMenuVerdict(r *deferral.Record, age time.Duration) bool {
	if !in.run.mayBeDeadMenu || !in.run.copy.isServing() {
		return false
	}
	isSettled := in.Answered() || r.Answered || r.Notice != deferral.NoNotice
	canBeAnswered := r.MayBeDeferred() || (r.Type == 0 && age < answerWindow)
	return canBeAnswered && !isSettled
}

// isDeadMenu reports whether the listeners of a click on an old menu have ended, and the time for an answer is up.
func (d deferrer) isDeadMenu(in *Interaction, r *deferral.Record, age time.Duration) bool {
	if !in.awaitsMenuVerdict(r, age) || !in.run.hasEnded() || in.run.answers > 0 {
		return false
	}
	if r.Type == 0 {
		return d.deferralIsDue(in, age, deferral.Latest, beatEvery)
	}
	// Work that no listener awaits gets as much time as it has after a click that didn't wait for a restart.
	return r.Outcome != deferral.Unsent && d.host.due(in.run.beganAt+deferral.Latest)
}

func (d deferrer) proposeDeadMenu(in *Interaction, r deferral.Record) {
	r.Notice = deferral.DeadMenu
	d.proposeRecord(in, withDeferralForNotice(in, r))
}
