package protocol

import (
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/worker/link"
)

// With --worker-overlap, a copy that has been replaced lingers: it stays while it has conversations with users, such as
// open menus, questions and voice connections. It goes on reading the journal after the last event that it owns (its
// drain limit), and its successor passes it the events that belong to those conversations (delegation.go).

const (
	// maxLingering bounds the lingering copies of a worker.
	maxLingering = 2
	// conversationGap is how long a copy must have had nothing open before it stops. A conversation has a short gap
	// between a user's answer and the next question.
	conversationGap = 5 * time.Second
)

// lingerState is whether a copy lingers.
type lingerState uint8

const (
	hasNotLingered lingerState = iota
	lingers
	// hasLingered means that the copy had to stop lingering. It drains now, as any other replaced copy does.
	hasLingered
)

// lingering is what a copy does after it has been replaced.
type lingering struct {
	component
	state lingerState
	// replacedAt is when the copy reached its drain limit.
	replacedAt Time
	// lastOwnPos is the copy's position when it began to linger. Its reports of progress end there.
	lastOwnPos uint64
	// staysFor says, in words for the status, what the copy last had open; "" if nothing.
	staysFor string
	// busyAt is when the copy last had something open, or made a request.
	busyAt Time
}

func (l *lingering) isLingering() bool { return l.state == lingers }

// hasBegun reports whether the copy lingers, or has lingered.
func (l *lingering) hasBegun() bool { return l.state != hasNotLingered }

func (l *lingering) begin(pos uint64) {
	l.state = lingers
	l.lastOwnPos = pos
}

func (l *lingering) end() {
	l.state = hasLingered
	l.staysFor = ""
}

func (l *lingering) noteOpen(what string, now Time) {
	l.staysFor = what
	l.busyAt = now
}

// recentlyHadConversation reports whether the copy has had something open, and was busy within conversationGap.
func (l *lingering) recentlyHadConversation(now Time) bool {
	return l.staysFor != "" && now-l.busyAt < conversationGap
}

// replacedWithin reports whether the copy was replaced less than limitMS milliseconds ago.
func (l *lingering) replacedWithin(limitMS int64, now Time) bool {
	return now-l.replacedAt < millis(limitMS)
}

// timeIsUp reports whether the copy has lingered for as long as the settings allow. The limit is LingerMS. For a copy
// that is in a voice channel it is the longer of LingerMS and VoiceLingerMS.
func (l *lingering) timeIsUp(settings *link.Settings, inVoice bool, now Time) bool {
	staysForVoice := inVoice && l.replacedWithin(settings.VoiceLingerMS, now)
	return !staysForVoice && !l.replacedWithin(settings.LingerMS, now)
}

// beginIfAllowed is called when the copy has got the last event that it owns. The copy lingers if it can and may.
func (l *lingering) beginIfAllowed(v *view) {
	l.replacedAt = l.now()
	isAble := l.addons.reportEvents() && l.addons.allCanLinger()
	// A program that has logged in again has missed clicks meanwhile, so its conversations are over.
	if l.settings.Overlap && isAble && !l.hasBegun() && !l.mustNotLinger(v) {
		l.begin(l.cursor.read)
		l.addons.sendAll(l.host, link.OpLinger)
	}
}

// check ends the lingering when it is no longer allowed, and else records what the copy has open.
func (l *lingering) check(v *view) {
	if !l.isLingering() {
		return
	}
	if l.mustNotLinger(v) {
		l.end()
		return
	}
	if open := l.describeConversations(); open != "" {
		l.noteOpen(open, l.now())
		l.status.since = l.now() // the drain timeout counts only from the end of the last conversation
	}
}

// staysForConversations reports whether the copy lingers, and has something open or has yet to say whether it has.
func (l *lingering) staysForConversations() bool {
	if !l.isLingering() {
		return false
	}
	_, allHaveReported := l.addons.conversations()
	mayYetReport := !allHaveReported && l.copy.life.drain().hasTimeLeft()
	return mayYetReport || l.recentlyHadConversation(l.now())
}

// goesOnWaitingForUsers reports whether a draining copy waits for the events that wait for users. A lingering copy
// does, because it still gets the users' answers. A copy that could not linger, and whose successor is active, may use
// the whole drain timeout.
func (l *lingering) goesOnWaitingForUsers(v *view) bool {
	couldNotLinger := !l.hasBegun() && v.hasActiveCopy()
	return l.isLingering() || couldNotLinger
}

// mustNotLinger reports whether the copy has to stop even if it has open conversations.
func (l *lingering) mustNotLinger(v *view) bool {
	// Dismissed means that an operator has ended the lingering, and Leaving that the supervisor or node is stopping.
	clusterWantsItsEnd := v.me.Dismissed || v.me.Leaving
	// page.lost means that the journal has dropped the copy's next event.
	cannotRunEvents := l.copy.life.login.isLoggedOut() || v.page.lost || l.copy.IsBlocked()
	if clusterWantsItsEnd || cannotRunEvents || l.copy.life.isAskedToStop() || l.copy.autoRestart.hasTooMuchMemory() {
		return true
	}
	inVoice := l.copy.voice.keepsVoice() && l.copy.voice.countGuilds(l.now()) > 0
	if l.timeIsUp(l.settings, inVoice, l.now()) {
		return true
	}
	return l.countNewerLingeringCopies() >= maxLingering || !l.successorCanDelegate(v)
}

// countNewerLingeringCopies counts the copies that were replaced after this one, and stay for conversations.
func (l *lingering) countNewerLingeringCopies() (n int) {
	for _, other := range l.host.workers {
		stays := other.isServing() && other.lingering.staysFor != ""
		if other.Ref == l.Ref && stays && other.lingering.replacedAt > l.replacedAt {
			n++
		}
	}
	return n
}

// successorCanDelegate reports whether the copy's successor can run beside it, and can pass events to it. For that, the
// successor needs an add-on, and has to run at the same node.
func (l *lingering) successorCanDelegate(v *view) bool {
	if l.copy.anyOther(func(other *WorkerCopy) bool { return !other.addons.reportEvents() }) {
		return false
	}
	if l.copy.isChild() && !v.hasActiveCopy() { // the new program may have other parts, which wait for this copy's end
		return false
	}
	return !slices.ContainsFunc(v.consumer.Copies, func(other fsm.Copy) bool {
		servesElsewhere := other.State == fsm.CopyActive && other.Node != v.me.Node
		return servesElsewhere || other.IsManager || other.Exclusive // an exclusive copy would wait for this one's end
	})
}

// describeConversations says, in words for the status, what the copy has open; "" if nothing.
func (l *lingering) describeConversations() string {
	var open []string
	count := func(n int, what string) {
		if n > 0 {
			open = append(open, plural.Of(n, what))
		}
	}
	reported, _ := l.addons.conversations()
	count(reported.waitsForUsers, "open conversation")
	count(reported.timers, "timer")
	if l.copy.voice.keepsVoice() {
		count(l.copy.voice.countGuilds(l.now()), "voice connection")
	}
	if l.copy.interactions.menus.mayBeInUse(l.now()) {
		open = append(open, "recent buttons, menus or forms")
	}
	return strings.Join(open, ", ")
}

// readAsOwner is the last position that the copy has read as a possible owner of events. A lingering copy reads on,
// but owns none of the later events.
func (c *WorkerCopy) readAsOwner() uint64 {
	if c.lingering.hasBegun() {
		return min(c.lingering.lastOwnPos, c.cursor.read) // after a new login the cursor may be further back
	}
	return c.cursor.read
}
