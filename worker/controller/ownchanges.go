package controller

import (
	"context"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/worker/lookahead"
)

// This file has the steps of Host.Send by which a response doesn't overtake its event: see docs/design/late-events.md.

// findWrite returns the change that the request makes to the sender's cache, or nil.
func (x *request) findWrite(sender clients.Client) *lookahead.Write {
	if !sender.Rights.Has(fsm.RightEvents) || sender.IsExec || x.route.OwnToken() {
		return nil
	}
	write, isWrite := lookahead.ParseWrite(x.out.Method, x.out.URL.Path)
	if !isWrite {
		return nil
	}
	x.host.o.Backend.View(func(s *fsm.State) { write.Locate(s, x.bot) })
	return &write
}

// awaitChange returns when the sender has the events that the cluster has read so far, as far as the write needs them.
// It never fails, since the write has taken effect.
func (x *request) awaitChange(ctx context.Context, sender clients.Client, write *lookahead.Write) {
	h := x.host
	h.o.Backend.ApplyReadEvents(ctx, x.bot, write.Guild)
	if x.copy == nil {
		if h.o.AwaitClient != nil {
			h.o.AwaitClient(ctx, sender)
		}
		return
	}
	h.o.Backend.View(func(s *fsm.State) { write.Locate(s, x.bot) })
	mayRespond := newSignal()
	h.input(func() { x.copy.worker.AwaitChange(*write, mayRespond) })
	select {
	case <-mayRespond:
	case <-x.copy.serving.Done():
	case <-ctx.Done():
	}
}
