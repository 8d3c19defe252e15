package protocol

import (
	"fmt"
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// PageSize is how many entries of the journal a copy reads in one step, and how many items a connection takes at once.
const PageSize = 256

// cursorStage is how far a copy is on its way to reading the journal.
type cursorStage uint8

const (
	// cursorUnset means that the program has not logged in yet, or has logged out.
	cursorUnset cursorStage = iota
	// awaitingShards means that the copy has a position, and its library is still taking in its guilds.
	awaitingShards
	// following means that all of the copy's shards are ready, and it gets events.
	following
)

// cursor is a copy's position in the journal.
type cursor struct {
	stage cursorStage
	// keyPrefix begins the key of each event. The add-on derives nonces from that key.
	keyPrefix string
	// history has the earlier events that the copy gets first, muted, so that its library knows recent messages.
	history []*fsm.Entry
	// unread has the events after read, until the copy has caught up: see keepUnread.
	unread []*fsm.Entry

	// guildsAt is Origin.GuildsAt. The library's cache has the effects of the events up to there.
	guildsAt uint64
	// read is the position of the last event that the copy was given, or has passed over.
	read uint64
	// answersRead is the position up to which the copy was given Discord's answers to requests for members. These
	// don't wait for other events, so answersRead may be ahead of read.
	answersRead uint64
	// caughtUp means that read has reached the journal's end at least once.
	caughtUp bool
	// takesNoMore means that the copy is about to stop, and leaves all further events to the next copy.
	takesNoMore bool
}

// Origin is where a copy begins to read the journal.
type Origin struct {
	// From is the position after which the copy's events begin, GuildsAt the one as of which it gets its guilds, and
	// Last the journal's last position.
	From, GuildsAt, Last uint64
	// KeyPrefix begins the keys of the copy's events.
	KeyPrefix string
	// History has the earlier events that the copy gets first, muted.
	History []*fsm.Entry
}

func (c *cursor) set(o Origin) {
	c.stage = max(c.stage, awaitingShards)
	c.read = o.From
	c.guildsAt = o.GuildsAt
	c.unread = nil
	c.answersRead = o.Last
	c.keyPrefix = o.KeyPrefix
	c.history = o.History
}

// unset ends the reading when the program logs out. The position stays, since the copy still reports it.
func (c *cursor) unset() {
	c.stage = cursorUnset
	c.caughtUp = false
}

// startFollowing moves to the last stage, and returns the history, which has to be sent before any other event.
func (c *cursor) startFollowing() (history []*fsm.Entry) {
	history = c.history
	c.history = nil
	c.stage = following
	return history
}

func (c *cursor) isSet() bool       { return c.stage != cursorUnset }
func (c *cursor) isFollowing() bool { return c.stage == following }

// page is what a copy has read from the journal in one step.
type page struct {
	// from is the cursor's position before the step.
	from uint64
	// lost means that the event after from is gone. dropped are the events after from that only the cursor still has.
	lost    bool
	dropped []*fsm.Entry
	// entries are the next events, PageSize at most.
	entries []*fsm.Entry
}

// isFull reports whether the journal may have more events after those of the page.
func (p *page) isFull() bool { return len(p.entries) == PageSize }

// maxDropped bounds the events that a cursor keeps after the journal has dropped them.
const maxDropped = 250_000

// keepUnread keeps the events that a starting copy has yet to read. More of them may come during the start than the
// journal holds. The state then counts the oldest as lost, but the copy still needs them for its library's cache. If it
// were restarted instead, each start would end in the same way.
func (c *cursor) keepUnread(b *fsm.Bot) {
	for len(c.unread) > 0 && c.unread[0].Pos <= c.read {
		c.unread[0] = nil // or the slice's array would keep it in memory
		c.unread = c.unread[1:]
	}
	next := c.read + uint64(len(c.unread)) + 1
	if !c.isSet() || c.caughtUp || !b.HasFrom(next) || b.RetainedFirst() > c.read+maxDropped {
		c.unread = nil
		return
	}
	c.unread = slices.AppendSeq(c.unread, b.RetainedFrom(next))
}

// emptyPage returns a page that begins at the cursor, and has no entries yet.
func (c *cursor) emptyPage(b *fsm.Bot) page {
	p := page{from: c.read}
	if !c.isSet() || b.HasFrom(c.read+1) {
		return p
	}
	p.lost = len(c.unread) == 0
	p.dropped = c.unread
	if first := b.RetainedFirst(); first > c.read && !p.lost { // an erasure may have changed the journal's own events
		p.dropped = c.unread[:first-c.read-1]
	}
	return p
}

// fill reads the page's entries from the journal.
func (p *page) fill(b *fsm.Bot) {
	p.entries = slices.Clone(p.dropped[:min(len(p.dropped), PageSize)])
	for e := range b.RetainedFrom(p.from + 1) {
		if p.isFull() {
			return
		}
		p.entries = append(p.entries, e)
	}
}

// takeMemberAnswers returns the answers to requests for members that have entered the journal since the last call.
func (c *cursor) takeMemberAnswers(b *fsm.Bot) (answers []*fsm.Entry) {
	if !c.isSet() {
		return nil
	}
	for e := range b.RetainedFrom(c.answersRead + 1) {
		if ForRequester(e.Type) {
			answers = append(answers, e)
		}
	}
	c.answersRead = max(c.answersRead, b.LastPos)
	return answers
}

// ForRequester reports whether an event answers a request for members. Only the connection that has asked gets it.
func ForRequester(event string) bool {
	return event == discord.EventGuildMembersChunk || event == discord.EventRateLimited
}

// A tag is added to each event that goes to an add-on. Its mode tells the add-on what to do with the event.
const (
	// modeRun has the listeners called, and the event's end reported.
	modeRun = "run"
	// modeHold has the listeners' calls kept until an order says to run or drop the event.
	modeHold = "hold"
	// modeMute has only the library's cache updated.
	modeMute = "mute"
	// modeFeed is like modeMute, but the collectors of a lingering copy get the event too.
	modeFeed = "feed"
)

var (
	mutedTag = []byte(`{"mode":"mute"}`)
	feedTag  = []byte(`{"mode":"feed"}`)
	// replayTag marks an event of the history. The guilds that the copy has got have its effects already.
	replayTag = []byte(`{"mode":"mute","replay":true}`)
)

// tag returns the tag of the event at a position.
func (c *cursor) tag(pos uint64, mode string) []byte {
	switch mode {
	case modeMute:
		return mutedTag
	case modeFeed:
		return feedTag
	}
	return fmt.Appendf(nil, `{"pos":%d,"key":"%s-%d","mode":%q}`, pos, c.keyPrefix, pos, mode)
}
