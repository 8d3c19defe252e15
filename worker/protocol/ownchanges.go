package protocol

import (
	"maps"
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/lookahead"
)

// Libraries build a member's roles or a channel's overwrites from their caches, which only Discord's events update. So
// the response to a write waits until the program has read the changes that the cluster had read by then. If the copy
// is behind, those changes overtake its other events. They are sent in the mode hold, so their listeners still run in
// their turn, and only once.

const (
	// inOrderWait is how long a copy that isn't behind may take to reach the changes in the journal's order.
	inOrderWait = 250 * time.Millisecond
	// longestChangeWait bounds a response's wait, since the program may be blocked by this very request.
	longestChangeWait = time.Second
	// lateChangeTime is for how long after a response the changes go on overtaking. Discord may send the event later.
	lateChangeTime = 2 * time.Second
	// mostSentAhead bounds the changes whose listeners' calls the add-on keeps for one connection.
	mostSentAhead = 10_000
)

// ownChanges lets a copy see the changes that it has made.
type ownChanges struct {
	component
	writes  []*recentWrite
	waiting lookahead.Changes
}

// writeStage is what the response to a write waits for.
type writeStage uint8

const (
	sendingChanges writeStage = iota
	awaitingPong
	responded
)

type recentWrite struct {
	lookahead.Write
	stage   writeStage
	request Conn
	// beganAt is the time of the first step after Discord's response, and lastPos the journal's last position then.
	beganAt Time
	lastPos uint64
	// pings has, for the connection of the write's guild, the ping whose pong shows that it has read the changes. If
	// the guild isn't known, it has all connections.
	pings map[*Stream]uint64
	// searchedTo is the journal's last position when changes were last sent ahead for this write.
	searchedTo uint64
}

// AwaitChange is called when Discord has accepted a write, and this node has applied the events that the cluster had
// read by then. The action Respond follows, unless the copy stops.
func (c *WorkerCopy) AwaitChange(w lookahead.Write, request Conn) {
	c.ownChanges.writes = append(c.ownChanges.writes, &recentWrite{Write: w, request: request})
}

// step is called when the copy has taken all events that it can take in the journal's order.
func (o *ownChanges) step(v *view) {
	if o.cursor.read == v.bot.LastPos {
		o.waiting = lookahead.Changes{}
	}
	o.writes = slices.DeleteFunc(o.writes, func(w *recentWrite) (isOver bool) {
		if w.beganAt == 0 {
			w.beganAt = o.now()
			w.lastPos = v.bot.LastPos
		}
		o.advance(v, w)
		return w.stage == responded && o.now()-w.beganAt >= lateChangeTime
	})
}

func (o *ownChanges) advance(v *view, w *recentWrite) {
	isBehind := o.isBehind(v)
	if w.stage == sendingChanges {
		isOnItsWay := o.cursor.read < w.lastPos
		if isOnItsWay && !isBehind && !o.host.due(w.beganAt+inOrderWait) {
			return
		}
		if isOnItsWay {
			o.sendAhead(v, w)
		}
		o.pingAfterChanges(w)
		w.stage = awaitingPong
	} else if isBehind {
		o.sendAhead(v, w)
	}
	maps.DeleteFunc(w.pings, func(s *Stream, ping uint64) bool { return s.over || s.lastPong >= ping })
	if w.stage == awaitingPong && (len(w.pings) == 0 || o.host.due(w.beganAt+longestChangeWait)) {
		w.stage = responded
		o.host.emit(Respond{w.request})
	}
}

func (o *ownChanges) pingAfterChanges(w *recentWrite) {
	w.pings = map[*Stream]uint64{}
	for _, s := range o.connections.streams {
		if w.Guild != 0 && s.shard != discord.ShardOf(w.Guild, o.connections.shards) {
			continue
		}
		w.pings[s] = s.changePing
		if s.changePing > o.connections.lastPing {
			o.connections.sendPing()
		}
	}
}

// isBehind reports whether the copy's next events wait for more than a commit.
func (o *ownChanges) isBehind(v *view) bool {
	takesNewEvents := v.me.State == fsm.CopyActive || o.copy.lingering.isLingering()
	return !takesNewEvents || o.copy.delivery.isBehind()
}

func (o *ownChanges) sendAhead(v *view, w *recentWrite) {
	canHoldEvents := o.cursor.isFollowing() && o.addons.reportEvents()
	cached := max(o.cursor.read, o.cursor.guildsAt)
	// A change that the journal has dropped can't be found, and would come after the newer ones.
	if !canHoldEvents || w.searchedTo == v.bot.LastPos || !v.bot.HasFrom(cached+1) {
		return
	}
	w.searchedTo = v.bot.LastPos
	stream := o.connections.ofShard(discord.ShardOf(w.Guild, o.connections.shards))
	if stream == nil {
		return
	}
	for _, e := range o.waiting.Take(v.bot, cached, w.Write, mostSentAhead-stream.ahead.Len()) {
		if stream.wants(e) {
			stream.pushAhead(e)
		}
	}
}
