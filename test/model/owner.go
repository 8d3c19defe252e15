package model

import (
	"fmt"
	"time"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// shardView is what an owner sees of the applied state.
func (n *node) shardView(k int) (v protocol.View, ok bool) {
	n.view(func(s *fsm.State, b *fsm.Bot) {
		if b == nil {
			return
		}
		var sh fsm.Shard
		if sh, ok = b.Shard(n.s.key(k)); !ok {
			v.Generation = s.Generation
			ok = true
			return
		}
		v = protocol.View{
			Generation: s.Generation, Epoch: sh.Epoch, Owner: sh.Owner, SID: sh.SID, URL: sh.URL,
			C: sh.C, Sessions: sh.Sessions, Session: s.SessionNumber(&sh),
			Key:       protocol.IdentifyKey(b, protocol.WantedShard(b, &sh)),
			ConfigRev: b.ConfigRev, Intents: b.Config.Intents, API: b.Config.API,
			Successor: b.Successor(sh.Key), Announced: b.SuccessionRev,
			Begun: sh.Intents, Owes: sh.Owes, Retired: b.Retired(sh.Key),
			Delay: n.s.knobs.Delay, AwaitsRepair: sh.AwaitsRepair,
		}
		v.Permit, v.HasPermit = b.Permit(v.Key)
	})
	return v, ok
}

// frozenCache is the cache that an owner compares with a successor's guilds.
func (n *node) frozenCache() (frozen *cache.Cache) {
	n.view(func(_ *fsm.State, b *fsm.Bot) { frozen = b.Cache().Freeze() })
	return frozen
}

// dialOrphans connects early for the shards of a dead process.
func (n *node) dialOrphans(dead fsm.NodeRef) {
	for k := range n.owners {
		if v, ok := n.shardView(k); ok && v.Owner == dead && v.SID != "" {
			n.input(k, protocol.Orphaned{Epoch: v.Epoch + 1})
		}
	}
}

// input gives the owner of shard k an input. If the applied state has changed, the owner gets that change first.
func (n *node) input(k int, in protocol.Input) { n.step(n.owners[k], in) }

func (n *node) step(b *ownerBox, in protocol.Input) {
	b.o.SetFresh(n.freshUntil)
	if b.moved {
		b.moved = false
		if v, ok := n.shardView(b.k); ok {
			n.carryOut(b, b.o.Step(n.local(), protocol.Applied{View: v, FreshUntil: n.freshUntil}))
		}
	}
	n.carryOut(b, b.o.Step(n.local(), in))
	n.tickLater(b)
}

func (n *node) tickLater(b *ownerBox) {
	at, ok := b.o.Deadline(n.local())
	if !ok {
		return
	}
	at -= n.offset
	if b.tickAt > n.s.now && b.tickAt <= at {
		return
	}
	b.tickAt = at
	n.s.on(n, at-n.s.now, func() {
		if b.tickAt <= n.s.now {
			b.tickAt = 0
		}
		n.step(b, protocol.Tick{})
	})
}

// carryOut executes an owner's actions in order. Between the decision and the
// execution the process may freeze.
func (n *node) carryOut(b *ownerBox, actions []protocol.Action) {
	if len(actions) == 0 {
		return
	}
	decided := n.s.now
	todo := append([]protocol.Action(nil), actions...)
	for _, a := range todo {
		n.s.oracle.decided(n, b, a)
	}
	if n.s.fault(n.s.knobs.Freeze) {
		n.freeze(n.s.between(10*time.Millisecond, 3*time.Second))
	}
	n.s.on(n, 0, func() {
		for _, a := range todo {
			n.perform(b, a, decided)
		}
	})
}

func (n *node) perform(b *ownerBox, a protocol.Action, decided Time) {
	switch a := a.(type) {
	case protocol.Dial:
		b.conns[a.Conn] = n.s.discord.dial(n, b.k, a.Conn)
	case protocol.Drop:
		if c := b.conns[a.Conn]; c != nil {
			if a.End && c.sess != nil {
				n.s.oracle.closes(n, c.sess, decided)
				c.sess.ended = true
			}
			c.drop()
			delete(b.conns, a.Conn)
		}
	case protocol.Resume:
		if c := b.conns[a.Conn]; c != nil {
			n.s.oracle.wroteResume(n, b, a)
			c.resume(a.SID, a.Seq)
		}
	case protocol.Identify:
		if c := b.conns[a.Conn]; c != nil {
			n.s.oracle.wroteIdentify(n, a, decided)
			c.identify(n.s.index(a.Shard))
		}
	case protocol.Prepare:
		if v, ok := n.shardView(n.s.index(a.Shard)); ok {
			n.input(n.s.index(a.Shard), protocol.Announced{Epoch: v.Epoch + 1})
		}
	case protocol.PassOn:
		if v, ok := n.shardView(n.s.index(a.Shard)); ok {
			n.input(n.s.index(a.Shard), protocol.HandedOver{Epoch: v.Epoch})
		}
	case protocol.Inherit:
	case protocol.CatchUp:
		if c := b.conns[a.Conn]; c != nil {
			c.toDiscord(func() { c.toClient(protocol.CaughtUp{Conn: c.id}) })
		}
	case protocol.Propose:
		n.proposeFor(b, a)
	case protocol.AskPermit:
		n.deliver(n.believes, func(to *node) {
			if to.lead != nil {
				to.lead.AskedPermit(to.local(), botName, a.Key, n.s.key(b.k), a.Epoch, a.Ask)
				to.planSoon(0)
			}
		})
	case protocol.Prepared:
		n.deliver(n.believes, func(to *node) {
			if to.lead != nil {
				to.lead.Prepared(botName, n.s.key(b.k), a.Epoch)
				to.planSoon(0)
			}
		})
	case protocol.Late, protocol.Contested: // a line in the log
	case protocol.Stranded:
		n.deliver(n.believes, func(to *node) {
			if to.lead != nil {
				to.lead.Stranded(to.local(), n.ref, botName, n.s.key(b.k), a.Epoch)
				to.planSoon(0)
			}
		})
	case protocol.Released:
		n.deliver(n.s.node(a.To.ID), func(to *node) { to.input(b.k, protocol.HandedOver{Epoch: a.Epoch}) })
	default:
		panic(fmt.Sprintf("action %T", a))
	}
}
