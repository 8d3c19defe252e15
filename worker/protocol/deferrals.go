package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/events/origin"
	"github.com/botnode/botnode/worker/link"
)

// If a program doesn't answer an interaction in time, a node defers it: it tells Discord that the answer will come
// later. If no answer ever comes, a node withdraws the deferral, so that the user doesn't wait for ever.
//
// Any node may defer or withdraw. The nodes agree through the interaction's record in the replicated state
// (deferral.Record): the node whose change of the record commits sends the request to Discord, and then records the
// outcome. If no outcome appears in the record, that node may have died. The other nodes then repeat the request, which
// does no harm.
//
// So a record usually goes through these steps. Type is set: a node is to send that kind of deferral. Outcome is set:
// Discord has responded. At last Answered is set, when the program has answered, or else Withdrawn and then Deleted.
//
// The host is this node's side of all workers. h.due(t) reports whether the time t has come, and if it hasn't, has the
// host take another step then.

const (
	answerWindow = deferral.AnswerWindow
	// measureEvery is how often a host asks for its distance to Discord, while it may have to defer.
	measureEvery = time.Second
	// A commit of up to usualCommit fits into the margin of deferral.Distance.
	usualCommit = 100 * time.Millisecond
	// resendAfter is how long a host waits for the outcome of a deferral before it sends the deferral again.
	// withdrawAgainAfter is the same for a withdrawal.
	resendAfter        = 250 * time.Millisecond
	withdrawAgainAfter = 5 * time.Second
	// withdrawAfter is how long a deferral stays after the worker has finished its event without an answer.
	withdrawAfter = 5 * time.Second
	// runnersLead is how much longer a node waits that hasn't run the event. So the node that withdraws a deferral
	// knows whether the event has run at all.
	runnersLead = 2 * sweepEvery
	// withdrawClientAfter is withdrawAfter for a proxy client. Nothing tells when a client is done.
	withdrawClientAfter = time.Minute
	// deferredLife is how long a deferred interaction may wait for its answer. It leaves time for the withdrawal
	// before the token expires.
	deferredLife = fsm.InteractionLife*time.Millisecond - 2*time.Minute
)

// watch is a host's work on the record of one interaction.
type watch struct {
	// listed means that the interaction is in botInteractions.watched.
	listed bool
	// awaitsContact means that the interaction is in botInteractions.awaitingContact.
	awaitsContact bool
	// call is the proposal or request that is under way, and nextAt the time before which there is nothing to do.
	call   *Call
	nextAt Time
	// revision is the record's Rev at the last step. changedAt is when the host first saw that revision, or last sent
	// Discord a request about the interaction.
	revision  uint64
	changedAt Time
	// lastOpenAt is when the interaction's event was last seen unfinished.
	lastOpenAt Time
	// hasSentRefusal means that this host has tried to send the notice of a stopped bot.
	hasSentRefusal bool
	// hasHadLastChance means that this host has sent the deferral just before the end of the three seconds.
	hasHadLastChance bool
}

func (list *botInteractions) startWatching(in *Interaction) {
	in.watch.nextAt = 0
	if !in.watch.listed {
		in.watch.listed = true
		list.watched = append(list.watched, in)
	}
}

// suspendWatching has an interaction watched again when the node is in contact with its cluster.
func (list *botInteractions) suspendWatching(in *Interaction) {
	if !in.watch.awaitsContact {
		in.watch.awaitsContact = true
		list.awaitingContact = append(list.awaitingContact, in)
	}
}

func (list *botInteractions) resumeWatching(now Time) {
	for _, in := range list.awaitingContact {
		in.watch.lastOpenAt = now // its event may have been finished only a moment ago
		in.watch.awaitsContact = false
		list.startWatching(in)
	}
	list.awaitingContact = nil
}

// measure asks for the distance to Discord, unless that has just been done.
func (h *Host) measure(bot string) {
	if list := h.interactionsOf(bot); list != nil && h.at.Now >= list.measureAt {
		list.measureAt = h.at.Now + measureEvery
		h.emit(Measure{bot})
	}
}

// SetDistance takes the result of a Measure.
func (h *Host) SetDistance(bot string, distance deferral.Distance) {
	if list := h.interactionsOf(bot); list != nil {
		list.distance = distance
	}
}

// watchInteractions takes a step for each watched interaction, and stops watching those that need nothing more.
func (h *Host) watchInteractions(state *fsm.State) {
	for _, list := range h.interactions {
		if h.at.Contact {
			list.resumeWatching(h.at.Now)
		}
		list.watchDueNotices(state.Bot(list.bot))
		if len(list.watched) == 0 {
			continue
		}
		worker := consumerOf(state, fsm.ConsumerRef{Bot: list.bot, Consumer: fsm.WorkerConsumer})
		d := deferrer{host: h, list: list, bot: state.Bot(list.bot), worker: worker}
		d.standsBack = h.leavesRequestsToOthers(state, worker)
		list.watched = slices.DeleteFunc(list.watched, func(in *Interaction) bool {
			in.watch.listed = !h.closed && d.step(in)
			return !in.watch.listed
		})
	}
}

// deferrer decides about the interactions of one bot, during one step.
type deferrer struct {
	host   *Host
	list   *botInteractions
	bot    *fsm.Bot
	worker *fsm.Consumer
	// standsBack means that the host acts only for the interactions that its own programs have got.
	standsBack bool
}

// leavesRequestsToOthers reports whether this node lacks Discord, and another node of the worker doesn't. If this node
// won the change of a record, the others would wait for a request that never arrives.
func (h *Host) leavesRequestsToOthers(state *fsm.State, worker *fsm.Consumer) bool {
	hasDiscord := func(cp fsm.Copy) bool { return !state.LacksDiscord(cp.Node) }
	return state.LacksDiscord(h.Self) && slices.ContainsFunc(worker.Copies, hasDiscord)
}

func (d deferrer) now() Time { return d.host.at.Now }

// step does what an interaction's record calls for, and reports whether the interaction has to be watched further.
func (d deferrer) step(in *Interaction) (goOn bool) {
	w := &in.watch
	if w.call.pending() || d.now() < w.nextAt {
		return true
	}
	lastCall := w.call
	w.call = nil
	r := d.bot.Deferral(in.recordName)
	// Only the applied record counts here, since a request takes a deferral without one for a record that was dropped.
	in.deferred = in.deferred || r.Type != 0
	ownChange := recordMadeBy(lastCall)
	if ownChange.Rev > r.Rev { // the leader's answer has come before the entry
		r = ownChange
	}
	if r.Rev != w.revision {
		w.revision = r.Rev
		w.changedAt = d.now()
	}
	hasDeferral := r.Type != 0
	age := millis(d.host.at.Wall - in.readAt)
	if age > millis(fsm.InteractionLife) || (r.Deleted && !r.AwaitsNotice()) {
		return false
	}
	mayAct := d.host.at.Contact || ownChange.Rev != 0
	if !mayAct && age >= answerWindow {
		// A node that replays its log reads thousands of old interactions, and takes a step after each entry. If each
		// step visited them all, the replay could become slower than the log grows.
		d.list.suspendWatching(in)
		return false
	}
	if lastCall.failed() || !mayAct {
		w.nextAt = d.now() + RetryAfter
		d.host.due(w.nextAt)
		return true
	}
	isOwn := in.Answered() || (in.run.copy != nil && in.run.copy.isServing())
	if d.standsBack && !isOwn && ownChange.Rev == 0 {
		w.nextAt = nextPeriod(d.now(), sweepEvery)
		isUnsettled := r.AwaitsNotice() || (hasDeferral && !r.Answered)
		return isUnsettled || age < 2*answerWindow
	}
	if r.AwaitsNotice() {
		d.followNotice(in, r, age, ownChange)
		return true
	}
	if d.isDeadMenu(in, &r, age) {
		d.proposeDeadMenu(in, r)
		return true
	}
	goOn = d.followRecord(in, r, age, ownChange.Rev)
	return goOn || in.awaitsMenuVerdict(&r, age)
}

// recordMadeBy returns the record that a call has committed, or an empty one if the call was no successful proposal.
func recordMadeBy(call *Call) (r deferral.Record) {
	if !call.succeeded() {
		return r
	}
	if put, isProposal := call.cmd.(*fsm.PutDeferral); isProposal {
		r = put.Record
		r.Rev++
	}
	return r
}

// followRecord takes an interaction one step further, from what its record says. It reports whether more may follow.
// ownRev is the Rev that this host has just given the record, or 0.
func (d deferrer) followRecord(in *Interaction, r deferral.Record, age time.Duration, ownRev uint64) bool {
	hasDeferral := r.Type != 0
	// Users can't see the deferral of a click, so it needs a withdrawal only if the worker has skipped the click.
	isClick := r.Type == deferral.DeferredUpdate && in.Kind != origin.Modal
	// Without a deferral, a worker's answer needs no record: the other nodes learn of it from the worker's progress.
	othersNeedRecord := hasDeferral || d.list.defersForClients
	switch {
	case r.IsRefusal():
		return d.sendRefusal(in, r, age)
	case r.Withdrawn: // the deferral's message is to be deleted, and isn't yet
		d.sendWithdrawal(in, r, ownRev)
	case r.Stub != 0: // the answer became a follow-up, so the deferral's own message has to be deleted
		r.Withdrawn = true
		d.proposeRecord(in, r)
	case in.Answered() && !r.Answered && othersNeedRecord:
		r.Answered = true
		d.proposeRecord(in, r)
	case r.Answered:
		return false
	case !hasDeferral:
		d.considerDeferring(in, r, age)
		return age < 2*answerWindow // this node may apply another node's deferral late
	case !r.MayBeDeferred(): // Discord has refused the deferral
		return false
	case r.Outcome == deferral.Unsent: // no response of Discord is recorded yet
		d.sendDeferral(in, r, age, ownRev)
	case isClick && (r.Notice != deferral.NoNotice || !d.bot.WorkerDefers()):
		return false
	case d.isAbandoned(in, &r, age):
		r.Withdrawn = true
		r.Deleted = isClick && in.hasRunHere()
		d.proposeRecord(in, r)
	default:
		in.watch.nextAt = nextPeriod(d.now(), sweepEvery)
	}
	return true
}

// sendWithdrawal withdraws a deferral if this host has just changed the record. A withdrawal may be a follow-up, which
// two nodes must not both send. So if the host that was to send it seems to have died, the others first race for
// another change of the record.
func (d deferrer) sendWithdrawal(in *Interaction, r deferral.Record, ownRev uint64) {
	if ownRev != 0 {
		isUntold := r.Notice == deferral.NoNotice && r.ClaimedAt == 0 && r.Stub == 0
		wasSkipped := isUntold && d.bot.WorkerDefers() && !in.hasRunHere()
		d.host.emit(Withdraw{Call: d.beginRequest(in), Interaction: in, WasSkipped: wasSkipped})
	} else if d.host.due(in.watch.changedAt + withdrawAgainAfter + d.waitForRunner(in)) {
		d.proposeRecord(in, r)
	}
}

// waitForRunner returns how long this node leaves a withdrawal to a node that may have run the interaction.
func (d deferrer) waitForRunner(in *Interaction) time.Duration {
	if d.bot.WorkerDefers() && !in.hasRunHere() {
		return runnersLead
	}
	return 0
}

// sendRefusal answers a command that came while the bot was stopped, and reports whether more may follow. The state has
// made the record, so no node has won it. The owner of the command's shard sends first, since it is the likeliest to be
// alive and to reach Discord. The other nodes repeat the request as they repeat a deferral.
func (d deferrer) sendRefusal(in *Interaction, r deferral.Record, age time.Duration) bool {
	if r.Outcome != deferral.Unsent || in.Kind == origin.Modal { // the notice would close a form, and lose its text
		return false
	}
	shard, _ := d.bot.Shard(in.shard)
	first := shard.Owner == d.host.Self && !in.watch.hasSentRefusal
	if first || d.host.due(in.watch.changedAt+resendWait(age)) {
		in.watch.hasSentRefusal = true
		send := Defer{Call: d.beginRequest(in), Interaction: in, Notice: d.worker.Stop.Notice}
		if first {
			send.DecidedRev = 1 // the state has made the record
		}
		d.host.emit(send)
	}
	return true
}

// sendDeferral sends the deferral of a record that has no outcome yet: at once if this host has decided on it, and
// else when the host that has decided seems to have died. decidedRev is as in Defer.
func (d deferrer) sendDeferral(in *Interaction, r deferral.Record, age time.Duration, decidedRev uint64) {
	// If the record has come so late, its winner may not know that it has won: a change of leader loses the answer.
	// age counts from when the cluster has read the interaction, which a slow line delays.
	ageAtDiscord := max(age, d.list.distance.Age(in.ID, time.UnixMilli(d.host.at.Wall)))
	ageAtChange := ageAtDiscord - (d.now() - in.watch.changedAt)
	isAboutToExpire := ageAtDiscord < answerWindow && ageAtChange+resendAfter >= answerWindow
	isLastChance := isAboutToExpire && !in.watch.hasHadLastChance
	in.watch.hasHadLastChance = in.watch.hasHadLastChance || isLastChance
	if decidedRev != 0 || isLastChance || d.host.due(in.watch.changedAt+resendWait(age)) {
		d.host.emit(Defer{Call: d.beginRequest(in), Interaction: in, Record: r, DecidedRev: decidedRev})
	}
}

// resendWait is how long to wait before a deferral is sent again. Once Discord's three seconds are over, a repeat only
// serves to learn the outcome, so the wait grows: Discord may be down for long, or the first sender overloaded.
func resendWait(age time.Duration) time.Duration {
	if age < answerWindow {
		return resendAfter
	}
	return age / 2
}

func (d deferrer) proposeRecord(in *Interaction, r deferral.Record) {
	in.watch.call = d.host.propose(&fsm.PutDeferral{Bot: in.Bot, Name: in.recordName, Now: d.host.at.Wall, Record: r})
}

// beginRequest returns the Call for a request to Discord about an interaction.
func (d deferrer) beginRequest(in *Interaction) *Call {
	in.watch.call = &Call{}
	in.watch.changedAt = d.now()
	return in.watch.call
}

// considerDeferring proposes a deferral for an interaction that has none, when one is due.
func (d deferrer) considerDeferring(in *Interaction, r deferral.Record, age time.Duration) {
	// It is too late to defer, or needless. Look again later, in case another node has deferred.
	if in.Answered() || age >= answerWindow {
		in.watch.nextAt = d.now() + max(deferral.After-age, resendAfter)
		return
	}
	limit, least, needed := d.deferAfter(in)
	if !needed || in.run.answers > 0 {
		return
	}
	if !d.deferralIsDue(in, age, limit, least) {
		return
	}
	r.Type = in.Deferral(d.bot.History(in.Command))
	r.Private = r.Type == deferral.Deferred // a public one would show the channel who has run which command
	if r.Type != 0 {
		d.proposeRecord(in, r)
	}
}

// deferralIsDue reports whether a deferral has to be sent now, if at all. limit and least are as in deferAfter.
func (d deferrer) deferralIsDue(in *Interaction, age, limit, least time.Duration) bool {
	d.host.measure(in.Bot)
	if limit == deferral.After && age >= lateAfter { // the worker may be late because the leader's line is slow
		d.host.timeLeaderIfUnknown()
	}
	distance := d.list.distance
	distance.RoundTrip += d.slowCommit()
	after := max(distance.Wait(limit, in.ID, time.UnixMilli(in.readAt)), least)
	if !d.host.due(d.now() + after - age) {
		return false
	}
	if d.list.distance.IsSurelyClosed(in.ID, time.UnixMilli(d.host.at.Wall)) { // as when Discord has replayed it
		return false
	}
	_, hasGoHandler := d.bot.Entry(in.shard, in.Pos)
	return !hasGoHandler // handlers in Go defer by themselves
}

// slowCommit returns how much earlier an interaction has to be deferred because commits are slow, as on a slow line.
// A deferral is committed before it is sent. That can take several times as long as the host's last commit: it
// may wait for an earlier entry, and for a slow leader to give the leadership away.
func (d deferrer) slowCommit() time.Duration {
	return 4 * max(d.host.commitTimer.estimate(d.now())-usualCommit, 0)
}

// deferAfter says whether an interaction needs a deferral, and when. limit is the age at which it is deferred if
// Discord is near; a node that is far from Discord defers earlier. least is the time that has to pass in any case,
// counted from when the cluster read the interaction. That time lets a program answer an interaction that was read
// late, as after a take-over of its shard.
func (d deferrer) deferAfter(in *Interaction) (limit, least time.Duration, needed bool) {
	// deferral.After is the early limit, for an answer that is unlikely to come in time. deferral.Latest gives the
	// program as much time as possible. beatEvery serves as a short least time.
	if !d.bot.WorkerDefers() { // the worker wants no deferrals, but a client of the proxy may
		return deferral.Latest, beatEvery, d.list.defersForClients
	}
	// The owner is the copy, or running instance of the worker, that has to run the event.
	run := d.bot.WorkerRunOf(in.guild, in.Pos)
	runsHere := in.run.copy != nil && in.run.copy.isServing() && in.run.expectsAnswer()
	runsElsewhere := run.HasOwner && run.Node != d.host.Self && run.IsRead
	replay := d.host.replayOf(d.bot)
	// Only a slash command shows its user that it waits. The deferral of a click shows nothing, so its user would click
	// again. That of a form closes it, and only the process that has opened a form is sure to know it.
	mayWait := in.Kind == origin.Command || replaysAll(replay) || d.list.defersForClients
	isForm := in.Kind == origin.Modal
	isOwnForm := isForm && runsHere && in.run.copy.worksOnOwnForm(in)
	switch {
	case isForm && !isOwnForm && !mayWait:
		return 0, 0, false
	case runsHere && in.run.copy.events.anyRunning((*Event).isBacklog):
		return deferral.After, beatEvery, true // a backlog slows the node too, so defer earlier
	case runsHere:
		return deferral.Latest, beatEvery, true
	case d.bot.WorkerHasFinished(in.guild, in.Pos):
		// Work that no listener has awaited may yet answer. Its node would defer for it, but may be cut off.
		isAwaitedElsewhere := d.bot.AwaitsFirstAnswerElsewhere(in.Pos, d.host.Self)
		return deferral.Latest, beatEvery, d.list.defersForClients || isAwaitedElsewhere
	case runsElsewhere: // the owner's node would defer it, but may be cut off. The event may also just be held there.
		return deferral.Latest, beatEvery, !run.IsAnswered && mayWait
	case run.HasOwner: // the owner is about to begin it, unless it is busy
		return deferral.After, beatEvery, mayWait
	}
	// No copy serves.
	return deferral.After, 0, d.list.defersForClients || (mayWait && replay != link.ReplayNone)
}

// worksOnOwnForm reports whether the program has opened a form, and has begun it. One that hangs may never do so.
func (c *WorkerCopy) worksOnOwnForm(in *Interaction) bool {
	e := c.events.at(in.Pos)
	return c.interactions.menus.lastWrite(in) > 0 && (e == nil || e.rerun.mayHaveBegun())
}

// isBacklog reports whether a running event is work from a backlog. An event that waits for a user is not: it may run
// for minutes, and takes no processor time meanwhile.
func (e *Event) isBacklog() bool { return e.Again && !e.isFinal() }

// isAbandoned reports whether a deferred interaction can no longer be expected to get its answer.
func (d deferrer) isAbandoned(in *Interaction, r *deferral.Record, age time.Duration) bool {
	if d.isStillOpen(in) && age < deferredLife {
		in.watch.lastOpenAt = d.now()
	}
	wait := withdrawAfter
	if d.list.defersForClients {
		wait = withdrawClientAfter
	}
	hasWaited := d.now()-max(in.watch.lastOpenAt, in.watch.changedAt) >= wait+d.waitForRunner(in)
	// A node sets ClaimedAt before it delivers the program's answer, and the delivery may take until DeliverWithin
	// later.
	mayBeDelivering := millis(d.host.at.Wall-r.ClaimedAt) <= deferral.DeliverWithin
	return hasWaited && !mayBeDelivering
}

// isStillOpen reports whether a consumer for which the nodes defer has yet to finish an interaction's event.
func (d deferrer) isStillOpen(in *Interaction) bool {
	if !d.bot.NeedsRun(in.Pos) {
		return false
	}
	return d.list.defersForClients || !d.bot.WorkerHasFinished(in.guild, in.Pos)
}
