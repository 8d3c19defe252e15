package controller

import (
	"context"
	"net/http"
	"sync"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// A manager whose children are spread over the nodes exchanges messages with them through the nodes. This file serves
// the link at link.PathChannel: it commits a manager's wishes for children. peers.go tells the process who its peers
// are, and mailbox.go carries the messages.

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
