package protocol

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/jsonscan"
	"github.com/botnode/botnode/worker/link"
)

const (
	// PageSize is how many entries a copy reads in one step, and how many items a connection takes at once.
	PageSize = 256
	// maxOpen bounds a copy's open events, and so the size of its reports.
	maxOpen = 2000
	// An event is young for a second. After that it may be waiting for a limit or a reply, and others go ahead.
	youngFor = time.Second
	// maxYoung bounds the young events while a backlog runs, so that a crash has few suspects.
	maxYoung = 64
)

// cursor is a copy's position in the journal.
type cursor struct {
	keyPrefix string       // empty until a shard has identified
	history   []*fsm.Entry // what it gets first, muted
	plain     bool         // it has no add-on that reports on events
	following bool         // all shards are ready
	active    bool         // the shards have been told that the copy serves

	read     uint64   // the last position that it was given or has passed
	answers  uint64   // the same for Discord's answers to requests for members, which don't wait for other events
	open     []*Event // by position
	running  int      // how many of them
	takeover uint64   // the journal's last position when the copy began to serve

	voiceRead uint64            // the last position that sendVoiceAhead has looked at
	sentAhead map[uint64]uint64 // what it has sent, each with the ping that follows it

	caughtUp bool   // it has reached the journal's end once
	barrier  uint64 // the ping that follows what it needs to be ready; 0 until it is sent
	pings    uint64
	last     bool // it is draining, and reads no further

	probe    uint64 // the last ping that checks whether the program is blocked
	probedAt Time
	blocked  bool

	young []*Event // the running events that began last, the oldest first
}

// Event is an open event of a copy.
type Event struct {
	*fsm.Entry
	stream   *Stream
	running  bool // else it is held
	begun    Time
	suspect  bool // it runs alone while it is young
	ping     uint64
	finished bool

	interaction *Interaction // nil unless it is one, and a worker's copy has begun it
	rerun
	requests
	delegation
}

// requests is what a running event's requests have in common.
type requests struct {
	// Again means that another copy may have run the event.
	Again    bool
	answered bool // an interaction whose first answer may have reached Discord, from any copy
	refused  bool // a request was refused since the copy stops, so the event is left to the next one
}

// view is what one step sees of the state.
type view struct {
	bot       *fsm.Bot
	mayLinger bool // the rules in force allow it
	mayWait   bool // and a wait for a quiet moment
	consumer  *fsm.Consumer
	last      uint64
	from      uint64 // the cursor's read when the view was taken
	entries   []*fsm.Entry
	lost      bool // the journal has dropped what follows from
	answers   []*fsm.Entry
	answered  uint64 // the position up to which answers were looked for; 0 if they weren't
}

func (v *view) hasActive() bool {
	_, ok := v.consumer.Active()
	return ok
}

// deletesStub reports whether an event is the deletion of a deferral's stub. discord.js would end the collectors of
// the answer that has taken its place.
func (v *view) deletesStub(e *fsm.Entry) bool {
	return e.Type == discord.EventMessageDelete &&
		v.bot.IsStub(discord.Snowflake(jsonscan.ID(jsonscan.Get(e.Raw, "id"))))
}

func (c *Copy) readState(state *fsm.State) (v view) {
	v.consumer = consumerOf(state, c.Ref)
	v.from = c.read
	b := state.Bot(c.Ref.Bot)
	if b == nil {
		return v
	}
	v.bot, v.last, v.mayLinger = b, b.LastPos, state.Allows(fsm.KindDescribeCopy)
	v.mayWait = state.Allows(fsm.KindReportUse)
	if c.keyPrefix == "" {
		return v
	}
	v.answered, v.lost = v.last, !b.HasFrom(v.from+1)
	for e := range b.RetainedFrom(c.answers + 1) {
		if ForRequester(e.Type) {
			v.answers = append(v.answers, e)
		}
	}
	if !c.following || c.last && (!c.lingers || v.lost) || c.full() {
		return v
	}
	for e := range b.RetainedFrom(v.from + 1) {
		if len(v.entries) == PageSize {
			break
		}
		v.entries = append(v.entries, e)
	}
	return v
}

// ForRequester reports whether an event is the answer to a request for members.
func ForRequester(event string) bool {
	return event == discord.EventGuildMembersChunk || event == discord.EventRateLimited
}

// full reports whether the copy has to finish events, or to read its connections, before it gets more.
func (c *Copy) full() bool {
	for _, s := range c.streams {
		if len(s.queue) >= PageSize {
			return true
		}
	}
	return len(c.open) >= maxOpen
}

// follow gives the copy what a view has for it. It reports whether there is more to read.
func (c *Copy) follow(v *view, me *fsm.Copy) (more bool) {
	c.answers = max(c.answers, v.answered)
	for _, e := range v.answers {
		for _, s := range c.streams {
			s.push(Item{Entry: e, Ahead: true})
		}
	}
	if c.following {
		c.sendVoiceAhead(v)
	}
	switch {
	case v.lost && !c.last:
		c.halt(end{
			why: "the worker fell so far behind that the cluster no longer stores its next event", blameless: true,
		})
		return false
	case !c.following:
		return c.startFollowing()
	case me.State == fsm.CopyStarting && !v.hasActive():
		return false // it is promoted when it has loaded, and then needn't hold anything
	case me.Serves() && !c.active:
		c.active = true
		for _, s := range c.streams {
			s.order(orders{Active: true})
			if s.loadsAtTakeover {
				s.setLoading(true)
			}
		}
	}
	blocked := c.settleHeld(v) || me.DrainLimit == fsm.NoDrainLimit && !c.servesOn()
	for _, e := range v.entries {
		blocked = blocked || !c.takeOrPass(v, me, e)
		if blocked {
			break
		}
		c.read = e.Pos
	}
	if c.read > v.from && me.Serves() && !c.lingered {
		c.dirty = true
	}
	if c.read == v.last && !blocked {
		c.pace.reachedEnd(c.host.at.Now)
	}
	if c.read == v.last && !c.caughtUp {
		c.caughtUp = true
		c.dirty = true
	}
	if me.State == fsm.CopyDraining && me.DrainLimit != fsm.NoDrainLimit && !c.last {
		c.last = true
		c.urgent = true
		c.beginLingering(v, me)
	}
	c.askReceipts()
	return !blocked && len(v.entries) == PageSize
}

// startFollowing begins with the events once all shards are ready: libraries drop or reorder those that come earlier.
func (c *Copy) startFollowing() bool {
	// Until the first connection has its stream, shards is 0.
	if len(c.streams) < max(c.shards, 1) {
		return false
	}
	for _, s := range c.streams {
		if !s.ready && (!c.plain || c.host.at.Now-s.since < c.host.Warmup) {
			return false
		}
	}
	for _, e := range c.history {
		if s := c.streamOf(e); s != nil {
			s.push(Item{Entry: e, Tag: muted})
		}
	}
	c.following = true
	c.history = nil
	return true
}

// streamOf returns the connection that gets an event, or nil.
func (c *Copy) streamOf(e *fsm.Entry) *Stream {
	if s := c.stream(discord.ShardOf(e.Guild, c.shards)); s != nil && s.passes(e) {
		return s
	}
	return nil
}

// settleHeld drops the held events that another copy has finished, and runs those that have become this copy's. It
// reports whether one of these has to wait.
func (c *Copy) settleHeld(v *view) (blocked bool) {
	if c.running == len(c.open) {
		return false
	}
	given := map[*Stream]orders{}
	c.open = slices.DeleteFunc(c.open, func(e *Event) (drop bool) {
		if e.running || e.stream.over {
			return false
		}
		o := given[e.stream]
		finished := v.consumer.Finished(e.Pos) || c.settleDelegated(e)
		mine := !blocked && e.delegate == nil && v.consumer.Owner(e.Pos) == c.ID
		if mine && !finished && c.mayHaveUnseenDeferral(v, e.Entry) {
			return false
		}
		drop = finished || (mine && c.skipStale(v, e.Entry))
		switch {
		case drop:
			o.Drop = append(o.Drop, e.Pos)
		case !mine, c.delegates(e):
			return false
		case c.begin(v, e):
			o.Run = append(o.Run, e.Pos)
		default:
			blocked = true
			return false
		}
		given[e.stream] = o
		return drop
	})
	for _, s := range c.streams {
		if o, ok := given[s]; ok {
			s.order(o)
		}
	}
	return blocked
}

// take passes the next entry on. It reports false if the entry has to wait.
func (c *Copy) take(v *view, me *fsm.Copy, entry *fsm.Entry) bool {
	if c.lingers {
		return c.takeLingering(v, entry)
	}
	if len(c.open) >= maxOpen || me.State == fsm.CopyDraining && entry.Pos > me.DrainLimit || c.overtakes(v, entry.Pos) {
		return false
	}
	e := &Event{Entry: entry, stream: c.streamOf(entry)}
	mine := v.consumer.Owner(e.Pos) == c.ID
	switch {
	case e.stream == nil:
	case v.consumer.Finished(e.Pos), v.deletesStub(entry):
		if !c.plain && e.Type != discord.EventInteractionCreate && !e.Blanked() {
			c.send(e, muted)
		}
	case mine && c.mayHaveUnseenDeferral(v, entry):
		c.hold(e)
	case mine && c.skipStale(v, entry):
	case mine && (c.plain || !c.delegates(e)) && c.begin(v, e):
		c.send(e, c.tag(e.Pos, "run"))
		c.open = append(c.open, e)
	case mine && e.delegate == nil, c.plain:
		return false
	default:
		c.hold(e)
	}
	return true
}

// hold sends an event that is neither run nor finished yet. settleHeld decides on it.
func (c *Copy) hold(e *Event) {
	c.send(e, c.tag(e.Pos, "hold"))
	c.open = append(c.open, e)
}

// overtakes reports whether an event would run before an earlier one that a draining copy may not have begun.
func (c *Copy) overtakes(v *view, pos uint64) bool {
	return slices.ContainsFunc(v.consumer.Copies, func(cp fsm.Copy) bool {
		return cp.ID != c.ID && cp.State == fsm.CopyDraining && pos > cp.DrainLimit && cp.DrainLimit > v.consumer.Read
	})
}

// muted is the tag of a finished event.
var muted = []byte(`{"mode":"mute"}`)

func (c *Copy) tag(pos uint64, mode string) []byte {
	return fmt.Appendf(nil, `{"pos":%d,"key":"%s-%d","mode":%q}`, pos, c.keyPrefix, pos, mode)
}

// send queues an event for its connection.
func (c *Copy) send(e *Event, tag []byte) {
	// After a new session Discord sends the guilds again. Libraries take them only for guilds that are unavailable.
	if e.Type == discord.EventGuildCreate && string(jsonscan.Get(e.Raw, "unavailable")) == "false" {
		raw := fmt.Appendf(nil, `{"id":"%d","unavailable":true}`, e.Guild)
		e.stream.push(Item{Entry: &fsm.Entry{Type: discord.EventGuildDelete, Guild: e.Guild, Raw: raw}, Tag: muted})
	}
	e.stream.push(Item{Entry: e.Entry, Tag: tag})
}

// begin marks an event as running. It reports false if the event has to wait for others.
func (c *Copy) begin(v *view, e *Event) bool {
	was, _ := v.consumer.Opened(e.Pos)
	suspect := was.Deaths >= fsm.AloneAfter && !c.plain
	again := e.Again || e.Pos <= c.takeover
	if c.runsAlone() || suspect && len(c.young) > 0 || again && len(c.young) >= maxYoung || c.isEarlyClick(e) {
		return false
	}
	if c.isLoading() || !c.beginPaced(e) {
		return false
	}
	e.running = true
	e.begun = c.host.at.Now
	e.suspect = suspect
	e.ping = c.pings + 1
	e.answered = e.answered || was.Answered
	e.Again = again
	c.beginInteraction(e)
	e.confirm = c.confirms && (was.Deaths > 0 || c.settings.Reruns == link.RerunsNever)
	if e.confirm {
		e.stream.order(orders{Confirm: []uint64{e.Pos}})
	}
	c.running++
	c.host.emit(Began{Copy: c.ID, Entry: e.Entry, Deaths: was.Deaths})
	if again || suspect {
		c.young = append(c.young, e)
	}
	return true
}

// runsAlone reports whether a suspect is young. It forgets the events that aren't any more.
func (c *Copy) runsAlone() bool {
	now := c.host.at.Now
	c.young = slices.DeleteFunc(c.young, func(e *Event) bool { return !e.running || now-e.begun >= youngFor })
	return len(c.young) > 0 && c.young[0].suspect
}

// find returns the index of a running event in open.
func (c *Copy) find(pos uint64) (i int, ok bool) {
	i, ok = slices.BinarySearchFunc(c.open, pos, func(e *Event, pos uint64) int { return cmp.Compare(e.Pos, pos) })
	return i, ok && c.open[i].running
}

// opened returns an event that is running or held, or nil.
func (c *Copy) opened(pos uint64) *Event {
	if i, _ := c.find(pos); i < len(c.open) && c.open[i].Pos == pos {
		return c.open[i]
	}
	return nil
}

// done finishes a running event. If timeout isn't 0, the add-on may have closed it after that time.
func (c *Copy) done(pos uint64, timeout time.Duration) {
	i, ok := c.find(pos)
	if !ok || c.open[i].refused {
		return
	}
	c.open[i].running = false
	c.open[i].finished = true
	c.endInteraction(c.open[i])
	c.running--
	c.host.emit(Finished{Copy: c.ID, Pos: pos, Timeout: timeout})
	c.open = slices.Delete(c.open, i, i+1)
}

// askReceipts sends a ping after the events of a copy without an add-on, and after what a starting copy must have read.
func (c *Copy) askReceipts() {
	// A hung predecessor finishes nothing, so its successor can't reach the journal's end.
	barrier := c.state == fsm.CopyStarting && c.barrier == 0 && (c.caughtUp || len(c.open) >= maxOpen)
	unasked := c.plain && len(c.open) > 0 && c.open[len(c.open)-1].ping > c.pings
	if !barrier && !unasked {
		return
	}
	if ping := c.sendPing(); barrier {
		c.barrier = ping
	}
}

// sendPing queues a ping for each connection, and returns its number.
func (c *Copy) sendPing() uint64 {
	c.pings++
	for _, s := range c.streams {
		s.push(Item{Ping: c.pings})
	}
	return c.pings
}

// hasCaughtUp reports whether the program has started, and its library has read what came before the barrier.
func (c *Copy) hasCaughtUp() bool {
	for _, s := range c.streams {
		if s.loading || s.pong < c.barrier {
			return false
		}
	}
	return c.barrier > 0
}
