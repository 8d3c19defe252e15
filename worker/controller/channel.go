package controller

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/worker/link"
)

// A manager whose children are spread over the nodes exchanges messages with them through the nodes. This file serves
// the link at link.PathChannel: it tells the process who its peers are, and commits a manager's wishes for children.
// mailbox.go carries the messages.

// peersEvery is how often at most a channel looks for a change of its peers.
const peersEvery = 20 * time.Millisecond

// ServeChannel serves the channel of a spread manager or of one of its children, until the link or the copy ends.
func (h *Host) ServeChannel(w http.ResponseWriter, r *http.Request) {
	c := h.authenticateCopy(w, r)
	if c == nil {
		return
	}
	p, _, ok := h.accept(w, r)
	if !ok {
		return
	}
	defer p.close()
	isManager := c.worker.Shards.IsZero()
	if !h.registerLink(func() bool { return h.ctx.Err() == nil && (!isManager || c.worker.StartsParts()) }) {
		return
	}
	defer h.wg.Done()
	ctx, cancel := context.WithCancel(c.listed)
	context.AfterFunc(ctx, p.close)
	var writers sync.WaitGroup
	defer writers.Wait()
	defer cancel()
	writers.Go(func() { c.tellPeers(ctx, p.conn) })
	writers.Go(func() { c.mailbox.writeTo(ctx, p.conn) })
	for {
		m, err := p.conn.Receive(0)
		switch {
		case err != nil:
			return
		case m.Op == link.OpData:
			c.sendData(m.Copy, m.Data)
		case m.Op == link.OpLaunch && m.Part != nil && isManager:
			c.launch(&m)
		}
	}
}

// launch commits a manager's wish for a child. A wish that the cluster refuses stops the manager.
func (c *Copy) launch(m *link.Message) {
	shards, err := fsm.NewShardList(m.Part.Shards, m.Part.Total)
	if err != nil {
		c.Fail("can't start the manager's child: " + err.Error())
		return
	}
	result, _ := c.host.commit(c.serving, &fsm.LaunchPart{ // it fails only if the manager is stopping
		Bot: c.ref.Bot, Manager: c.id, Seq: c.launches.Add(1), Shards: shards,
		Launch: m.Part.Launch, Replaces: m.Replaces,
	})
	if result.Code == fsm.Refused {
		c.Fail("can't start the manager's child: " + result.Msg)
	}
}

// tellPeers sends link.OpPeers whenever the copy's peers have changed, until ctx ends.
func (c *Copy) tellPeers(ctx context.Context, conn *link.Conn) {
	backend := c.host.o.Backend
	var told []link.Peer
	for hasTold := false; ; {
		changed := backend.Changed() // taken before the view, so that no change is missed
		var peers []link.Peer
		var areKnown bool
		backend.View(func(s *fsm.State) { peers, areKnown = c.peers(s) })
		areNews := !hasTold || !slices.EqualFunc(peers, told, func(a, b link.Peer) bool { return a.Copy == b.Copy })
		if areKnown && areNews {
			if conn.SendWithoutTimeout(link.Message{Op: link.OpPeers, Peers: peers}) != nil {
				return
			}
			told = peers
			hasTold = true
		}
		select {
		case <-changed:
			_ = pause.For(ctx, peersEvery) // if ctx has ended, the next round returns
		case <-ctx.Done():
			return
		}
	}
}

// peers returns a child's manager, or a manager's children. ok is false for a manager that doesn't serve: such a
// manager must neither start children nor learn of their ends.
func (c *Copy) peers(s *fsm.State) (peers []link.Peer, ok bool) {
	b := s.Bot(c.ref.Bot)
	if b == nil {
		return nil, false
	}
	isManager := c.worker.Shards.IsZero()
	ok = !isManager
	workerEnds := b.WholeWorkerEnds()
	b.WorkerConsumers(func(consumer *fsm.Consumer) {
		id := presentCopy(consumer, workerEnds)
		switch {
		case isManager && !consumer.IsPart():
			me, _ := consumer.Copy(c.id)
			ok = me.State == fsm.CopyActive
		case isManager && id != 0:
			peers = append(peers, link.Peer{Copy: id, Shards: consumer.Shards.IDs, Total: consumer.Shards.Total})
		case !consumer.IsPart():
			if manager := managerOf(consumer, workerEnds); manager != 0 {
				peers = append(peers, link.Peer{Copy: manager})
			}
		}
	})
	return peers, ok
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
