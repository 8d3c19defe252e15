package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
	"github.com/botnode/botnode/worker/lookahead"
)

// A bot assumes that an event has just happened. So an event that has waited for a bot that was away only updates the
// cache if it has been undone since. An event from before the login also gives way to a newer one, since under a plain
// supervisor the bot wouldn't have got it at all.

const (
	// supersededAfter is how long an event must have waited to give way to a newer one. An event that has been undone
	// gives way as soon as it is late, since its listeners can only fail or do harm.
	supersededAfter = 5 * time.Second
	// resumeTime is for how long after the bot's return Discord may still replay what it has sent during its absence.
	resumeTime = time.Minute
	// burstTime is how long the first events of such a replay wait for the later ones.
	burstTime = 500 * time.Millisecond
	// lookaheadPage is how many events are looked at in one step, during which the node can't apply its log.
	lookaheadPage = 8 * PageSize
)

// journalPoint is the journal's last position at a time, in Unix milliseconds.
type journalPoint struct {
	pos  uint64
	wall int64
}

// superseding decides which of a copy's own events aren't run, because they are over.
type superseding struct {
	component
	// loggedIn is the program's login, and lastPresent the last step since then in which the bot wasn't away.
	loggedIn, lastPresent journalPoint
	// The bot's last absence began after the position awayFrom, and lasted until awayUntil.
	awayFrom  uint64
	awayUntil journalPoint
	// isAway is the last step's result of findsBotAway.
	isAway bool
	// replaysAbsence means that the copy's backlog has begun with an absence, and not with an overload.
	replaysAbsence bool
	// later knows the events up to the position read.
	later lookahead.Later
	read  uint64
	// count is how many events the copy hasn't run, and countCall the last proposal of that number.
	count     uint64
	countCall *Call
}

// noteLogin is called at the program's first IDENTIFY. lastPos is the journal's last position.
func (s *superseding) noteLogin(lastPos uint64) {
	s.loggedIn = journalPoint{lastPos, s.host.at.Wall}
	s.lastPresent = journalPoint{}
	s.forgetBacklog()
	if s.isOn() {
		s.host.emit(Measure{s.Ref.Bot})
	}
}

func (s *superseding) isOn() bool {
	return s.settings.Replay == link.ReplayCurrent || s.settings.Replay == link.ReplayNone
}

// noteAbsence is called in each step, before the copy takes events.
func (s *superseding) noteAbsence(v *view) {
	wasAway := s.isAway
	s.isAway = s.findsBotAway(v)
	now := journalPoint{v.bot.LastPos, s.host.at.Wall}
	isShortPause := millis(now.wall-s.lastPresent.wall) <= supersededAfter
	if (s.isAway || wasAway) && !isShortPause {
		if hasPassedLastAbsence := s.cursor.read >= s.awayUntil.pos; hasPassedLastAbsence {
			s.awayFrom = s.lastPresent.pos
		}
		s.awayUntil = now
	}
	if !s.isAway {
		s.lastPresent = now
	}
}

func (s *superseding) findsBotAway(v *view) bool {
	isPaused := !s.supervisor.isFresh(s.host.at)
	return !v.me.Serves() || !s.cursor.isFollowing() || s.copy.life.isLoading() || isPaused
}

// forgetBacklog is called when no event waits.
func (s *superseding) forgetBacklog() {
	s.later = lookahead.Later{}
	s.read = 0
	s.replaysAbsence = s.replaysAbsence && s.copy.delivery.pace.isReplaying()
}

// skipIfOver reports whether an event isn't to be run, and then counts it. If isKnown is false, the event has to wait.
func (s *superseding) skipIfOver(v *view, e *fsm.Entry) (isSkipped, isKnown bool) {
	why, isKnown := s.judge(v, e)
	if why != "" {
		s.count++
		s.reports.progressChanged = true
		s.host.emit(Superseded{Copy: s.ID, Entry: e, Why: why})
	}
	return why != "", isKnown
}

func (s *superseding) judge(v *view, e *fsm.Entry) (why lookahead.Reason, isKnown bool) {
	if s.later.FollowsMuted(e) && !s.mustRun(v, e) {
		return lookahead.Undone, true
	}
	mayHaveWaited := s.replaysAbsence || s.mayPrecede(e, s.awayUntil)
	if !s.isOn() || !mayHaveWaited || s.mustRun(v, e) {
		return "", true
	}
	sentAt := s.onOwnClock(s.copy.delivery.pace.sentAt(e))
	isBeforeLogin := s.isBeforeLogin(e, sentAt)
	if s.settings.Replay == link.ReplayNone && isBeforeLogin {
		return lookahead.ReplayOff, true
	}
	cameWhileAway := e.Pos > s.awayFrom && s.precedes(e, sentAt, s.awayUntil)
	s.replaysAbsence = cameWhileAway || (s.replaysAbsence && s.copy.delivery.pace.isReplaying())
	waited := millis(s.host.at.Wall - sentAt)
	if !s.replaysAbsence || waited < lateAfter {
		return "", true
	}
	if s.awaitsRestOfBurst(e, waited) || !s.readLaterEvents(v) {
		return "", false
	}
	if isBeforeLogin {
		why = s.later.Supersedes(e, v.bot.Cache())
	} else if s.later.IsUndoneAfterLogin(e) {
		why = lookahead.Undone
	}
	givesWayToNewer := why != "" && waited > supersededAfter
	if why != lookahead.Undone && !givesWayToNewer {
		return "", true
	}
	s.later.NoteMuted(e, s.supervisor.botUser, isBeforeLogin)
	return why, true
}

// isBeforeLogin reports whether Discord sent an event before the program's login. sentAt is by this node's clock.
func (s *superseding) isBeforeLogin(e *fsm.Entry, sentAt int64) bool {
	// An event that was read in time only looks old if its reader's clock is behind.
	isSurelyOld := e.Pos <= s.loggedIn.pos || millis(e.At-sentAt) >= lateAfter
	return isSurelyOld && s.precedes(e, sentAt, s.loggedIn)
}

// mustRun reports whether an event runs whatever has followed it.
func (s *superseding) mustRun(v *view, e *fsm.Entry) bool {
	_, wasSentBefore := v.consumer.Opened(e.Pos)
	isRerun := wasSentBefore && !s.copy.runsEventsOnce() // its first run may itself have deleted its message
	cacheNeedsRun := !s.addons.reportEvents() && lookahead.ChangesGuild(e.Type)
	isForVoiceClient := isOwnVoiceEvent(e, s.supervisor.botUser) && s.copy.voice.isIn(e.Guild, s.now())
	return isRerun || cacheNeedsRun || isForVoiceClient
}

// onOwnClock converts a time at Discord to this node's clock. Both are in Unix milliseconds.
func (s *superseding) onOwnClock(atDiscord int64) int64 {
	var clockLead time.Duration
	if list := s.host.interactionsOf(s.Ref.Bot); list != nil {
		clockLead = max(list.distance.ClockLead, 0) // in doubt, an event counts as new
	}
	return atDiscord + clockLead.Milliseconds()
}

// mayPrecede is a quick test for precedes.
func (*superseding) mayPrecede(e *fsm.Entry, p journalPoint) bool {
	return e.Pos <= p.pos || millis(e.At-p.wall) < resumeTime
}

// precedes reports whether an event was in the journal at a point, or had been sent by then and was delayed on its way.
func (s *superseding) precedes(e *fsm.Entry, sentAt int64, p journalPoint) bool {
	const clockError = time.Second // as much goes unnoticed: see deferral.Distance
	return e.Pos <= p.pos || (s.mayPrecede(e, p) && millis(p.wall-sentAt) > clockError)
}

// awaitsRestOfBurst reports whether Discord has only just replayed an old event, so that more are about to follow.
func (s *superseding) awaitsRestOfBurst(e *fsm.Entry, waited time.Duration) bool {
	sinceRead := millis(s.host.at.Wall - e.At)
	return waited > supersededAfter && sinceRead >= 0 && !s.host.due(s.now()+burstTime-sinceRead)
}

// readLaterEvents looks at another page of the journal, and reports whether it has reached the end.
func (s *superseding) readLaterEvents(v *view) bool {
	if s.read == 0 {
		s.read = s.cursor.read
		if i := slices.IndexFunc(s.events.all, func(e *Event) bool { return !e.isRunning() }); i >= 0 {
			s.read = s.events.all[i].Pos - 1
		}
	}
	s.later.ReplacesUpTo = s.loggedIn.pos
	left := lookaheadPage
	for e := range v.bot.RetainedFrom(s.read + 1) {
		if left == 0 {
			s.host.stepAgain()
			return false
		}
		left--
		s.read = e.Pos
		if s.copy.Shards.HasGuild(e.Guild) && !v.deletesStub(e) {
			s.later.Add(e, s.supervisor.botUser)
		}
	}
	return true
}

// reportCount keeps the status's number up to date, if the cluster's rules have it.
func (s *superseding) reportCount(v *view) {
	if s.host.committed(s.countCall) && s.count > v.me.Superseded && v.state.Allows(fsm.KindCountSuperseded) {
		s.countCall = s.host.propose(&fsm.CountSuperseded{ConsumerRef: s.Ref, ID: s.ID, Total: s.count})
	}
}

// isNeverReplayed reports whether an interaction that no copy serves will be left out, so that a deferral would only
// keep its user from seeing that it has failed.
func (h *Host) isNeverReplayed(b *fsm.Bot, in *Interaction) bool {
	isOff := b.Config.WorkerSettings[link.KeyReplay] == link.ReplayNone
	for _, s := range h.supervisors {
		isOff = isOff || (s.ref.Bot == in.Bot && s.settings.Replay == link.ReplayNone)
	}
	return isOff && !slices.ContainsFunc(h.workers, func(c *WorkerCopy) bool {
		hasLoggedInBefore := c.cursor.isSet() && c.superseding.loggedIn.pos < in.Pos
		return c.Ref.Bot == in.Bot && c.Shards.HasGuild(in.guild) && !c.status.hasServed && hasLoggedInBefore
	})
}
