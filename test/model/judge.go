package model

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// The oracle watches all nodes of a simulated history, and checks the invariants I1 to I9 of docs/design/model.md. An
// entry is an event in the journal, and its runner is the node that has to run its handlers. A node may act only while
// it is fresh, that is, while a leader has answered it recently; n.lease is when that ends. A generation ends when the
// cluster is restored from a backup.

// judgeDone checks an acknowledgement (I3). It must count only once, come from the entry's runner, and have writes that
// follow from what the handler read.
func (o *oracle) judgeDone(d *fsm.Done, pre observation) {
	if pre.entry == nil || pre.entry.Runner != d.Runner || !slices.Contains(pre.entry.Handlers, d.Handler) {
		o.s.fail("I3", "a Done of %s for %s took effect on entry %d, which is another's", d.Runner, d.Handler, d.Pos)
		return
	}
	if !o.began[startKey{generation: pre.gen, pos: d.Pos, handler: d.Handler, runner: d.Runner}] {
		o.s.fail("I3", "%s acknowledged %s of entry %d, which it never began", d.Runner, d.Handler, d.Pos)
	}
	key := doneKey{d.Pos, d.Handler}
	if o.done[key] {
		o.s.fail("I3", "handler %s of entry %d was acknowledged twice", d.Handler, d.Pos)
	}
	o.done[key] = true
	for _, w := range d.Writes {
		o.counter[w.Key]++
		if got, _ := strconv.Atoi(string(w.Value)); got != o.counter[w.Key] {
			o.s.fail("I3", "%s is %d after %d acknowledged increments", w.Key, got, o.counter[w.Key])
		}
	}
}

// judgeSideEffects checks what no single command accounts for.
func (o *oracle) judgeSideEffects(c fsm.Command, gen uint64) {
	o.m.View(func(_ uint64, s *fsm.State) {
		b := s.Bot(botName)
		if b == nil {
			return
		}
		if b.LastPos < o.frontier {
			o.s.fail("I4", "the last position fell from %d to %d in generation %d", o.frontier, b.LastPos, gen)
		}
		o.frontier = b.LastPos
	})
	if _, grant := c.(*fsm.Grant); grant {
		return // judged there
	}
	for _, e := range o.changes.Altered {
		o.moved[e.Pos] = o.s.now
	}
}

// judgeAttempts checks that an entry is taken from its runner only for a good reason (I5). A planned move or an
// operator's command is no such reason, and neither is the death or silence of another node than the runner.
func (o *oracle) judgeAttempts(c fsm.Command, owner fsm.NodeRef, before map[uint64]*fsm.Entry) {
	g, grant := c.(*fsm.Grant)
	if before == nil {
		return
	}
	for _, e := range o.changes.Altered {
		was := before[e.Pos]
		if was == nil || was.Runner.None() {
			continue
		}
		ranAtOldOwner := grant && (was.Runner == owner || was.Runner == g.From)
		if ranAtOldOwner && g.Adopt { // the grant passes on the entries of an owner that is gone, or has had its time
			continue
		}
		o.s.fail("I5", "%T takes entry %d from %s, which may be running it", c, e.Pos, was.Runner)
	}
}

// decided judges an owner's decision at the moment at which it is made.
func (o *oracle) decided(n *node, b *ownerBox, a protocol.Action) {
	switch a := a.(type) {
	case protocol.Resume, protocol.Identify:
		if o.s.now >= n.lease {
			o.s.fail("I7", "%s decides on %T, but has not been fresh for %v", n.ref, a, o.s.now-n.lease)
		}
		if v, ok := n.shardView(b.k); !ok || v.Owner != n.ref {
			o.s.fail("I7", "%s decides on %T without owning the shard", n.ref, a)
		}
	case protocol.Propose:
		if o.s.tracing {
			o.s.tracef("%s proposes %s", n.ref, describe(a.Cmd))
		}
		return
	}
	o.s.tracef("%s shard %d: %s%+v", n.ref, b.k, short(a), a)
}

// wroteResume checks that a RESUME carries a sequence number that is committed (I2).
func (o *oracle) wroteResume(n *node, _ *ownerBox, a protocol.Resume) {
	if a.Seq > o.peak[a.SID] {
		o.s.fail("I2", "%s resumes %s from %d, committed is %d", n.ref, a.SID, a.Seq, o.peak[a.SID])
	}
}

// heartbeat checks that a heartbeat carries a sequence number that is committed (I2).
func (o *oracle) heartbeat(c *dconn, seq int64) {
	if c.sess != nil && seq > o.peak[c.sess.id] {
		o.s.fail("I2", "%s acknowledges %d of %s, committed is %d", c.n.ref, seq, c.sess.id, o.peak[c.sess.id])
	}
}

// wroteIdentify checks that every IDENTIFY has a permit, and that the IDENTIFYs of one concurrency key keep their
// distance (I6).
//
// The distance isn't checked for a process that froze between its decision and the write, if the freeze was long or
// spanned a restore. Nor is it checked after any such freeze if the process hasn't heard of a restore yet: after a
// restore, all keys wait only for as long as an owner may use a permit that it got before.
func (o *oracle) wroteIdentify(n *node, a protocol.Identify, decided Time) {
	o.identifies++
	if o.identifies > o.permits {
		o.s.fail("I6", "%d IDENTIFY written, %d permits given", o.identifies, o.permits)
	}
	key := uint32(discord.IdentifyKey(int(a.Shard.Index), o.s.knobs.Concurrency))
	last, used := o.wrote[key]
	unaware := n.generation() != o.m.generation() && o.s.now > decided
	late := o.s.now-decided >= o.s.timing.Identify || decided < o.renewed || unaware
	if used && !late && !o.late[key] && o.s.now-last < o.s.timing.Identify {
		o.s.fail("I6", "%s writes IDENTIFY %v after the last one of key %d", n.ref, o.s.now-last, key)
	}
	o.wrote[key] = o.s.now
	o.late[key] = late
}

// identified checks the distance between two IDENTIFYs of a key as they arrive at Discord, which may be some time after
// they were written (I6). late says that either of the two was written late, and excuses them.
func (o *oracle) identified(key int, after Time, late bool) {
	if !late && after < o.s.timing.Identify {
		o.s.fail("I6", "an IDENTIFY of key %d comes to Discord %v after the last one", key, after)
	}
}

func startOf(x *run, by fsm.NodeRef) startKey {
	t := x.run
	return startKey{x.gen, t.Entry.Pos, t.Handler, t.Entry.Retries, t.Attempt, by}
}

// started judges the start of a handler (I5, I7).
func (o *oracle) started(n *node, x *run) {
	t := x.run
	e := t.Entry
	o.s.stats.Starts++
	o.s.tracef("%s starts %s of entry %d, attempt %d", n.ref, t.Handler, e.Pos, t.Attempt)
	if o.s.now >= n.lease {
		o.s.fail("I7", "%s starts entry %d, but has not been fresh for %v", n.ref, e.Pos, o.s.now-n.lease)
	}
	key := startOf(x, n.ref)
	o.starts[key]++
	if o.starts[key] > 1 && !o.excused[key] {
		o.s.fail("I5", "%s starts %s of entry %d twice in attempt %d", n.ref, t.Handler, e.Pos, t.Attempt)
	}
	o.began[startKey{generation: x.gen, pos: e.Pos, handler: t.Handler, runner: n.ref}] = true
	o.judgeRun(n, x)
	o.judgeOrder(n, x)
	// The entry has passed to another runner before the leader's last answer to this node (n.knows), so the node should
	// know that.
	if at, ok := o.moved[e.Pos]; ok && at < n.knows && key.generation == o.m.generation() {
		o.m.View(func(_ uint64, s *fsm.State) {
			if now, ok := s.Bot(botName).Entry(e.Shard, e.Pos); ok && now.Runner != n.ref && !o.s.knobs.Stale {
				o.s.fail("I7", "%s was told that it is fresh after entry %d went to %s, and starts it",
					n.ref, e.Pos, now.Runner)
			}
		})
	}
}

func (o *oracle) ackOf(n *node, x *run) ackKey {
	return o.ackOfEntry(n, x.gen, x.run.Entry, x.run.Handler)
}

func (o *oracle) ackOfEntry(n *node, gen uint64, e *fsm.Entry, handler string) ackKey {
	// Each attempt is another runner's, unless it follows from a failure, or from a Yield that found no other owner.
	moves := int(e.Attempts)
	for _, attempt := range o.stayed[tryKey{gen, e.Pos, e.Retries}] {
		if attempt <= e.Attempts {
			moves--
		}
	}
	return ackKey{gen, e.Pos, handler, o.anew[tryKey{gen, e.Pos, e.Retries}], moves, n.ref}
}

// notePlainAck notes an acknowledgement that has no reads, so that the cluster can't refuse it because of a conflict.
func (o *oracle) notePlainAck(n *node, x *run) { o.acked[o.ackOf(n, x)] = true }

// judgeRun checks that a process doesn't run a handler again at an entry for which it has acknowledged that handler
// (I5).
func (o *oracle) judgeRun(n *node, x *run) {
	if o.acked[o.ackOf(n, x)] {
		o.s.fail("I5", "%s runs handler %s of entry %d again, which it has acknowledged",
			n.ref, x.run.Handler, x.run.Entry.Pos)
	}
}

// excuse allows a run to begin again: it was postponed, or met a conflict too often.
func (o *oracle) excuse(n *node, x *run) { o.excused[startOf(x, n.ref)] = true }

// converged reports whether nothing is left to do (I9).
func (s *Sim) converged() bool {
	for _, n := range s.nodes {
		if n.applied != len(s.raft.log) {
			return false
		}
	}
	for _, k := range s.expected() {
		if why := s.unsettled(k); why != "" {
			return false
		}
	}
	for _, c := range s.clients {
		if c.unserved() != "" {
			return false
		}
	}
	return s.workers == nil || s.workers.unsettled() == ""
}

// backlogTime returns how long the followers' lag alone may hold up the pending entries. An entry that has had another
// runner blocks its lane until its new runner has applied each acknowledgement.
func (s *Sim) backlogTime() (total Time) {
	s.oracle.m.View(func(_ uint64, st *fsm.State) {
		b := st.Bot(botName)
		if b == nil {
			return
		}
		for e := range b.PendingEntries() {
			if e.Attempts > 0 {
				total += Time(len(e.Handlers)) * s.knobs.Lag
			}
		}
	})
	return total
}

// unsettled says what a shard still waits for.
func (s *Sim) unsettled(k int) (why string) {
	s.oracle.m.View(func(_ uint64, st *fsm.State) {
		b := st.Bot(botName)
		sh, _ := b.Shard(s.key(k))
		x := s.discord.sessions[sh.SID]
		count, _ := b.Pending()
		n := s.node(sh.Owner.ID)
		switch {
		case n == nil || n.ref != sh.Owner:
			why = "it has no owner that lives"
		case s.misplaced(st, b, &sh) != "":
			why = s.misplaced(st, b, &sh)
		case x == nil:
			why = "it has no session"
		case x.conn == nil || x.conn.n != n || x.conn.gone:
			why = "its session has no connection; the owner is " + n.owners[k].o.Phase().String()
		case sh.Intents != b.Config.Intents:
			why = fmt.Sprintf("its session has intents %d, and %d are configured", sh.Intents, b.Config.Intents)
		case sh.C != x.last():
			why = fmt.Sprintf("c is %d, Discord's last event is %d", sh.C, x.last())
		case count > 0:
			why = fmt.Sprintf("%d entries are left", count)
			if e := sh.Oldest(); e != nil {
				why += fmt.Sprintf(", here the oldest is %d with %s in attempt %d", e.Pos, e.Runner, e.Attempts)
			}
		}
	})
	return why
}

func (s *Sim) stuck() string {
	var out strings.Builder
	fmt.Fprintf(&out, "nothing has come to rest %v after the last fault:", s.knobs.Quiet)
	for _, n := range s.nodes {
		if n.applied != len(s.raft.log) {
			fmt.Fprintf(&out, " %s has applied %d of %d;", n.ref, n.applied, len(s.raft.log))
		}
	}
	for _, k := range s.expected() {
		if why := s.unsettled(k); why != "" {
			fmt.Fprintf(&out, " shard %d: %s;", k, why)
		}
	}
	for _, c := range s.clients {
		if why := c.unserved(); why != "" {
			fmt.Fprintf(&out, " %s;", why)
		}
	}
	if s.workers != nil {
		fmt.Fprintf(&out, " %s", s.workers.unsettled())
	}
	return out.String()
}

// misplaced says why a shard is not where an operator or the placement wants it,
// "" if it is.
func (s *Sim) misplaced(st *fsm.State, b *fsm.Bot, sh *fsm.Shard) string {
	if sh.Pin != "" {
		if sh.Pin != sh.Owner.ID && sh.Pin != s.knobs.Unplugged {
			return "it is pinned to " + sh.Pin
		}
		return ""
	}
	if worker, follows := st.FollowsWorker(); follows && worker.ID != s.knobs.Unplugged {
		if n, _ := st.Node(worker.ID); n.Weight > 0 && sh.Owner != worker {
			return "it has not followed the worker to " + worker.ID
		} else if n.Weight > 0 {
			return ""
		}
	}
	where, err := fsm.ParsePlacement(b.Config.Placement)
	if err != nil {
		return err.Error()
	}
	owner, _ := st.Node(sh.Owner.ID)
	for _, id := range st.Nodes() {
		n, _ := st.Node(id)
		if !n.Up || n.Draining || n.Weight == 0 || id == s.knobs.Unplugged {
			continue // this node can't take the shard
		}
		switch {
		case owner.Weight == 0:
			return "it is with a node of weight 0"
		case b.Config.Failback && where.Group(id) < where.Group(sh.Owner.ID):
			return "it has not gone back to " + id
		}
	}
	return ""
}

// judgeEnd judges the end of a history.
func (s *Sim) judgeEnd() {
	s.run(s.now + 500*time.Millisecond)
	o := s.oracle
	if s.failure != nil {
		return
	}
	for _, n := range s.nodes {
		n.applyTo(len(s.raft.log))
	}
	o.digests[len(s.raft.log)] = fsm.Digest{}
	o.m.View(func(_ uint64, st *fsm.State) { o.digests[len(s.raft.log)] = st.Digest() })
	for _, n := range s.nodes {
		o.checkDigest(n)
	}
	o.m.View(func(_ uint64, st *fsm.State) {
		b := st.Bot(botName)
		s.stats.Dead = b.DeadCount()
		for key, want := range o.counter {
			item, _ := b.KVGet(key)
			if got, _ := strconv.Atoi(string(item.Value)); got != want {
				s.fail("I3", "%s is %d after %d acknowledged increments", key, got, want)
			}
		}
	})
}
