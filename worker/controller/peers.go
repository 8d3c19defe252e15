package controller

import (
	"context"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/worker/link"
)

// peersEvery is how often at most a channel looks for a change of its peers.
const peersEvery = 20 * time.Millisecond

// tellPeers sends link.OpPeers whenever the copy's peers have changed, until ctx ends.
func (c *Copy) tellPeers(ctx context.Context, conn *link.Conn) {
	backend := c.host.o.Backend
	var told *link.Message
	for {
		changed := backend.Changed() // taken before the view, so that no change is missed
		var now *link.Message
		backend.View(func(s *fsm.State) {
			switch b := s.Bot(c.ref.Bot); {
			case b == nil:
			case c.worker.Shards.IsZero():
				now = c.peersOfManager(s, b, told == nil)
			default:
				now = c.peersOfChild(s, b)
			}
		})
		if now != nil && (told == nil || !haveSamePeers(now, told)) {
			if conn.SendWithoutTimeout(*now) != nil {
				return
			}
			told = now
		}
		select {
		case <-changed:
			_ = pause.For(ctx, peersEvery) // if ctx has ended, the next round returns
		case <-ctx.Done():
			return
		}
	}
}

func haveSamePeers(a, b *link.Message) bool {
	isSame := func(x, y link.Peer) bool { return x.Copy == y.Copy }
	return a.CallsFail == b.CallsFail && slices.EqualFunc(a.Peers, b.Peers, isSame)
}

// peersOfManager lists a manager's children. It returns nil for a manager that doesn't serve, which must neither start
// children nor learn of their ends. But one that has only just served needs a first list for its children's last calls.
func (c *Copy) peersOfManager(s *fsm.State, b *fsm.Bot, isFirst bool) *link.Message {
	main, _ := b.Consumer(fsm.WorkerConsumer)
	me, _ := main.Copy(c.id)
	workerEnds := s.AllPartsEnd(b)
	staysForCalls := workerEnds && me.State > fsm.CopyActive
	if me.State != fsm.CopyActive && (!isFirst || !staysForCalls) {
		return nil
	}
	m := &link.Message{Op: link.OpPeers}
	b.WorkerConsumers(func(part *fsm.Consumer) {
		if id := presentCopy(part, workerEnds); id != 0 && part.IsPart() {
			m.Peers = append(m.Peers, link.Peer{Copy: id, Shards: part.Shards.IDs, Total: part.Shards.Total})
		}
	})
	return m
}

// peersOfChild lists a child's manager. If the whole worker ends, no process that is missing comes back before this one
// has finished its events, so the child is told not to wait for any.
func (c *Copy) peersOfChild(s *fsm.State, b *fsm.Bot) *link.Message {
	main, _ := b.Consumer(fsm.WorkerConsumer)
	// Ranges may have taken the parts' names, so that the parts go on. But no manager comes for this process.
	workerEnds := s.AllPartsEnd(b) || !b.SpreadsManager()
	m := &link.Message{Op: link.OpPeers}
	if manager := managerOf(&main, workerEnds); manager != 0 {
		m.Peers = []link.Peer{{Copy: manager}}
	}
	own, _ := b.Consumer(c.ref.Consumer)
	if me, _ := own.Copy(c.id); workerEnds && me.State == fsm.CopyDraining {
		isMissing := func(part fsm.Consumer) bool { return presentCopy(&part, workerEnds) == 0 }
		m.CallsFail = m.Peers == nil || slices.ContainsFunc(b.PartsInUse(), isMissing)
	}
	return m
}

// managerOf returns the id of the manager that a child talks to, or 0. If the whole worker ends, a manager that is
// ending still counts, since its process stays for the calls of the parts.
func managerOf(main *fsm.Consumer, workerEnds bool) (id uint64) {
	for _, cp := range main.Copies {
		if cp.State == fsm.CopyActive {
			return cp.ID
		}
		if workerEnds && cp.IsManager && cp.State > fsm.CopyActive && !cp.Crashed {
			id = cp.ID
		}
	}
	return id
}

// presentCopy returns the id of the copy that a supervisor runs for a part, or 0. There is at most one. If the whole
// worker ends, one that has stopped still counts, as in managerOf.
func presentCopy(part *fsm.Consumer, workerEnds bool) uint64 {
	for _, cp := range part.Copies {
		stays := cp.State < fsm.CopyStopping || (workerEnds && !cp.Crashed)
		if cp.State > fsm.CopyOffered && stays && cp.Parent == 0 {
			return cp.ID
		}
	}
	return 0
}
