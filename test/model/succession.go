package model

import (
	"bytes"
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// A happening is something that has occurred at the simulated Discord; happenings are numbered, in fields called world.
// When a new session succeeds a shard's old one, both run for a while and report the same happenings, each with its own
// delay and its own sequence numbers. The oracle checks that no happening is lost at the change. o.world has those that
// are applied. A change is "unsure" if the two sessions never agreed. It then leaves a gap record, and may lose events.

// lateness draws the longest delay with which a new session hears of happenings.
func (d *discordSim) lateness() Time {
	if d.s.knobs.Late == 0 {
		return 0
	}
	return d.s.between(0, d.s.knobs.Late)
}

// deliver has a session hear of a happening, in order, sooner or later.
func (d *discordSim) deliver(x *session, e fsm.Event, world uint64) {
	if x.late == 0 {
		d.extend(x, e, world)
		return
	}
	x.next = max(x.next, d.s.now+d.s.between(x.late/2, x.late))
	x.way = append(x.way, world)
	d.s.after(x.next-d.s.now, func() {
		x.way = x.way[1:]
		if d.alive(x) {
			d.extend(x, e, world)
		}
	})
}

// Succeed has an operator ask for a new session to succeed a shard's current session. Now and then the operator cancels
// the request instead.
func (s *Sim) Succeed(k int) {
	n := s.someone()
	if n == nil {
		return
	}
	sh, known := n.parkedAt(k)
	if !known || sh.Parked || sh.SID == "" {
		return
	}
	n.view(func(st *fsm.State, b *fsm.Bot) {
		if !st.Allows(new(fsm.Succession)) {
			return
		}
		s.tracef("an operator wants another session for shard %d: %t", k, !sh.Succession)
		n.propose(&fsm.Succession{
			Bot: botName, Rev: b.SuccessionRev, Total: b.Layout, Shards: []uint32{uint32(k)}, On: !sh.Succession,
		}, st.Generation, func(fsm.Result, bool) {})
	})
}

// judgeSucceed checks that a new session takes over at a point where no event is lost. Every happening that the new
// session has reported up to that point must have been applied, and so must every happening that the new session will
// never report.
func (o *oracle) judgeSucceed(c *fsm.Succeed, pre, post observation) {
	x := o.s.discord.sessions[c.SID]
	old := o.s.discord.sessions[pre.sh.SID]
	o.s.stats.Succeeded++
	if c.Unsure {
		o.s.stats.Unsure++
		o.unsure[c.SID] = true
	}
	if want := pre.gaps; !c.Unsure && post.gaps != want {
		o.s.fail("I7", "%s took over from %s with a gap record", c.SID, pre.sh.SID)
	}
	at := slices.IndexFunc(x.stream, func(e sent) bool { return e.S > c.S })
	if at < 0 {
		at = len(x.stream)
	}
	o.progress[c.SID] = at
	o.peak[c.SID] = max(o.peak[c.SID], c.S)
	if c.Unsure {
		return
	}
	for _, e := range x.stream[:at] {
		if _, applied := o.world[e.world]; e.world > 0 && !applied && !o.withheld[e.world] {
			o.s.fail("I1", "happening %d is lost: %s brought it as %d, and takes over after %d",
				e.world, c.SID, e.S, c.S)
		}
	}
	if old == nil {
		return
	}
	// Now take the happenings that the old session has yet to hear of, or to get applied. If one came before the new
	// session began (x.since), and is in one of its guilds, no session will report it any more.
	missing := slices.Clone(old.way)
	for _, e := range old.stream[min(o.progress[old.id], len(old.stream)):] {
		missing = append(missing, e.world)
	}
	for _, w := range missing {
		if _, applied := o.world[w]; w > 0 && !applied && w <= x.since && o.s.has(x.k, o.s.discord.where[w]) {
			o.s.fail("I1", "happening %d is lost: it was before %s began, which takes over from %s", w, c.SID, old.id)
		}
	}
}

// pickGuild returns a guild of a shard in which something happens.
func (d *discordSim) pickGuild(k int) discord.Snowflake {
	all := d.guilds(k)
	if d.where == nil {
		d.where = make(map[uint64]discord.Snowflake)
	}
	g := all[0]
	if d.s.knobs.Grow && len(all) > 1 && d.s.chance(0.3) {
		g = all[1]
	}
	d.where[d.worlds] = g
	return g
}

// has reports whether a guild is a shard's.
func (s *Sim) has(k int, g discord.Snowflake) bool {
	key := s.key(k)
	return discord.ShardOf(g, int(key.Layout)) == int(key.Index)
}

// judgeRepair checks that a repair tells the handlers only the truth about the guilds that the bot is in. The session's
// READY has that truth, since no event of the model changes it.
func (o *oracle) judgeRepair(pre observation) {
	ready := o.s.discord.sessions[pre.sh.SID].stream[0].Raw
	for _, e := range o.changes.Added {
		isInGuild := bytes.Contains(ready, []byte(`"`+e.Guild.String()+`"`))
		if isInGuild != (e.Type == discord.EventGuildCreate) {
			o.s.fail("I1", "a repair makes a %s of guild %d, although READY is %s", e.Type, e.Guild, ready)
		}
		o.commit(commit{k: pre.sh.Key, sid: pre.sh.SID, s: e.S, event: e.Type, guild: e.Guild})
	}
}

// guildsOf returns the guilds of a shard, which may be a shard that only exists after resharding.
func (d *discordSim) guildsOf(k int) (out []discord.Snowflake) {
	for i := range d.s.knobs.Shards {
		for _, g := range d.guilds(i) {
			if d.s.has(k, g) {
				out = append(out, g)
			}
		}
	}
	return out
}

// Double has an operator ask for twice as many shards, again and again until the log has the request.
func (s *Sim) Double() {
	total := uint32(2 * s.knobs.Shards)
	begun := false
	if n := s.someone(); n != nil {
		n.view(func(st *fsm.State, b *fsm.Bot) {
			if b == nil || b.Next == total || b.Layout == total {
				begun = b != nil
				return
			}
			n.propose(&fsm.Succession{Bot: botName, Rev: b.SuccessionRev, Total: total, On: true},
				st.Generation, func(fsm.Result, bool) {})
		})
	}
	if !begun {
		s.after(300*time.Millisecond, s.Double)
	}
}

// expected returns the shards that have to come to rest.
func (s *Sim) expected() (out []int) {
	s.oracle.m.View(func(_ uint64, st *fsm.State) {
		b := st.Bot(botName)
		for k := range s.keys() {
			if key := s.key(k); key.Layout == b.Layout || key.Layout == b.Next {
				out = append(out, k)
			}
		}
	})
	return out
}

// gone reports whether a guild's events are no longer a shard's.
func (o *oracle) gone(k fsm.ShardKey, g discord.Snowflake) (gone bool) {
	o.m.View(func(_ uint64, s *fsm.State) {
		b := s.Bot(botName)
		gone = b.Next != 0 && k.Layout == b.Layout && b.ShardOf(g).Layout == b.Next
	})
	return gone
}

// effect is what became of an event of a batch. owed says that the event was left out, because an earlier session had
// already brought it.
type effect struct {
	s    int64
	owed bool
}

// known reports whether an event tells of a happening that was applied before.
func (o *oracle) known(sid string, s int64) bool {
	x := o.s.discord.sessions[sid]
	if x == nil {
		return false
	}
	i, found := slices.BinarySearchFunc(x.stream, s, func(e sent, s int64) int { return int(e.S - s) })
	if !found || x.stream[i].world == 0 {
		return false
	}
	_, applied := o.world[x.stream[i].world]
	return applied
}

// judgeOwed checks that an event is left out only if its happening has already been applied (I1).
func (o *oracle) judgeOwed(sid string, w uint64, pre observation) {
	if _, applied := o.world[w]; w > 0 && !applied && !o.unsure[sid] {
		o.s.fail("I1", "happening %d is lost: %s brought it, and owed %d", w, sid, pre.sh.Owes)
	}
}

// closes checks that an owner never ends the session that is in force for its shard (I2).
//
// A restore may bring back a session that was replaced since the backup. An owner that decides before it has applied
// the restore can't know that. The outcome is the same as if it had ended the session just before the restore.
func (o *oracle) closes(n *node, x *session, decided Time) {
	if n.generation() != o.m.generation() || decided < o.renewed {
		return
	}
	o.m.View(func(_ uint64, s *fsm.State) {
		b := s.Bot(botName)
		if sh, ok := b.Shard(o.s.key(x.k)); ok && sh.SID == x.id {
			o.s.fail("I2", "%s ends session %s, which is in force", n.ref, x.id)
		}
	})
}
