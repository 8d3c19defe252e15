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

// beginLingering is called when the copy has got the last event that it owns. The copy lingers if it can and may.
func (c *WorkerCopy) beginLingering(v *view) {
	c.lingering.replacedAt = c.now()
	// Only a cluster that knows fsm.DescribeCopy knows that a draining copy may linger.
	isAllowed := c.settings.Overlap && v.state.Allows(fsm.KindDescribeCopy)
	isAble := c.addons.reportEvents() && c.addons.allCanLinger()
	// A program that has logged in again has missed clicks meanwhile, so its conversations are over.
	if isAllowed && isAble && !c.lingering.hasBegun() && !c.mustNotLinger(v) {
		c.lingering.begin(c.cursor.read)
		c.addons.sendAll(c.host, link.OpLinger)
	}
}

// checkLingering ends the lingering when it is no longer allowed, and else records what the copy has open.
func (c *WorkerCopy) checkLingering(v *view) {
	if !c.lingering.isLingering() {
		return
	}
	if c.mustNotLinger(v) {
		c.lingering.end()
		return
	}
	if open := c.describeConversations(); open != "" {
		c.lingering.noteOpen(open, c.now())
		c.status.since = c.now() // the drain timeout counts only from the end of the last conversation
	}
}

// staysForConversations reports whether the copy lingers, and has something open or has yet to say whether it has.
func (c *WorkerCopy) staysForConversations() bool {
	if !c.lingering.isLingering() {
		return false
	}
	_, allHaveReported := c.addons.conversations()
	mayYetReport := !allHaveReported && c.drain().hasTimeLeft()
	return mayYetReport || c.lingering.recentlyHadConversation(c.now())
}

// mustNotLinger reports whether the copy has to stop even if it has open conversations.
func (c *WorkerCopy) mustNotLinger(v *view) bool {
	// Dismissed means that an operator has ended the lingering, and Leaving that the supervisor or node is stopping.
	clusterWantsItsEnd := v.me.Dismissed || v.me.Leaving
	// page.lost means that the journal has dropped the copy's next event.
	cannotRunEvents := c.login.isLoggedOut() || v.page.lost || c.IsBlocked()
	if clusterWantsItsEnd || cannotRunEvents || c.isAskedToStop() || c.hasTooMuchMemory() {
		return true
	}
	inVoice := c.keepsVoice() && c.voice.countGuilds(c.now()) > 0
	if c.lingering.timeIsUp(&c.settings, inVoice, c.now()) {
		return true
	}
	return c.countNewerLingeringCopies() >= maxLingering || !c.successorCanDelegate(v)
}

// countNewerLingeringCopies counts the copies that were replaced after this one, and stay for conversations.
func (c *WorkerCopy) countNewerLingeringCopies() (n int) {
	for _, other := range c.host.workers {
		stays := other.isServing() && other.lingering.staysFor != ""
		if other.Ref == c.Ref && stays && other.lingering.replacedAt > c.lingering.replacedAt {
			n++
		}
	}
	return n
}

// successorCanDelegate reports whether the copy's successor can run beside it, and can pass events to it. For that, the
// successor needs an add-on, and has to run at the same node.
func (c *WorkerCopy) successorCanDelegate(v *view) bool {
	if c.anyOther(func(other *WorkerCopy) bool { return !other.addons.reportEvents() }) {
		return false
	}
	if c.isChild() && !v.hasActiveCopy() { // the new program may have other parts, which wait for this copy's end
		return false
	}
	return !slices.ContainsFunc(v.consumer.Copies, func(other fsm.Copy) bool {
		servesElsewhere := other.State == fsm.CopyActive && other.Node != v.me.Node
		return servesElsewhere || other.IsManager || other.Exclusive // an exclusive copy would wait for this one's end
	})
}

// describeConversations says, in words for the status, what the copy has open; "" if nothing.
func (c *WorkerCopy) describeConversations() string {
	var open []string
	count := func(n int, what string) {
		if n > 0 {
			open = append(open, plural.Of(n, what))
		}
	}
	reported, _ := c.addons.conversations()
	count(reported.waitsForUsers, "open conversation")
	count(reported.timers, "timer")
	if c.keepsVoice() {
		count(c.voice.countGuilds(c.now()), "voice connection")
	}
	if c.menus.mayBeInUse(c.now()) {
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
