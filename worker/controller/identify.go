package controller

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/worker/protocol"
)

// Open returns a new copy for a client whose key has fsm.RightCatchUp. It replaces the shard's previous one.
func (h *Host) Open(ctx context.Context, client clients.Client, shard, shards int) (*Copy, error) {
	if err := h.ready(); err != nil {
		return nil, err
	}
	var id uint64
	h.locked(func() { id = h.rules.NewID() })
	ref := fsm.ConsumerRef{Bot: client.Bot, Consumer: fsm.KeyConsumer(client.Name, shard, shards)}
	self := h.o.Backend.Self()
	res, err := h.commit(ctx, &fsm.Offer{ConsumerRef: ref, Running: true, Copy: fsm.Copy{
		ID: id, Node: self, Supervisor: id, Where: self.ID,
	}})
	if err == nil && res.Code != fsm.OK {
		err = errors.New(res.Msg)
	}
	if err != nil {
		h.input(func() { h.rules.Forget(id) })
		return nil, err
	}
	h.input(func() { h.rules.StartClient(ref, id) })
	if c := h.Copy(clients.Client{Copy: id}); c != nil {
		return c, nil
	}
	return nil, errors.New("this node is shutting down")
}

// Begin takes a gateway connection. guilds is the cache as it was before the first event that the stream will have.
func (c *Copy) Begin(ctx context.Context, id protocol.Identify) (s *Stream, guilds *cache.Cache, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.serving, cancel)()
	c.beginning.Lock()
	defer c.beginning.Unlock()
	var first, plain bool
	c.host.input(func() { first, plain, err = c.rules.Identify() })
	if err == nil {
		err = c.awaitTurn(ctx)
	}
	if err == nil {
		err = c.beginCursor(ctx, id.Intents, first, plain)
	}
	if err == nil {
		s, guilds, err = c.addStream(id)
	}
	if err != nil && c.supervisor == nil {
		c.Fail(err.Error())
	}
	return s, guilds, err
}

// awaitTurn returns when the copy may begin.
func (c *Copy) awaitTurn(ctx context.Context) error {
	backend := c.host.o.Backend
	for {
		changed, may := backend.Changed(), false // first, so that no change is missed
		c.host.viewLocked(func(s *fsm.State) { may = c.rules.MayBegin(s) })
		if may {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// beginCursor commits the IDENTIFY. After the first one it makes the guilds at the copy's position.
func (c *Copy) beginCursor(ctx context.Context, intents discord.Intents, first, plain bool) error {
	backend := c.host.o.Backend
	ref := c.ref
	res, err := c.host.commit(ctx, &fsm.BeginCopy{
		ConsumerRef: ref, ID: c.id, Intents: uint64(intents), Now: backend.Wall().UnixMilli(),
	})
	switch {
	case err != nil:
		return err
	case res.Code != fsm.OK:
		return protocol.ErrStopped
	case !first:
		return nil
	}
	o := protocol.Origin{From: res.Version, Last: res.Version}
	past, ok := c.cacheAt(o.From)
	if !ok {
		c.Fail("the worker's pending events were dropped while it was starting")
		return protocol.ErrStopped
	}
	guilds := past.Cache()
	cluster := ""
	c.runs.identify(intents, guilds)
	if !plain {
		o.History = c.history(guilds, o.From)
	}
	backend.View(func(s *fsm.State) {
		if b := s.Bot(ref.Bot); b != nil {
			cluster = fmt.Sprint(s.ClusterID, " ", s.Generation)
			o.Last = b.LastPos
		}
	})
	sum := sha256.Sum256([]byte(cluster + " " + ref.Bot))
	o.KeyPrefix = fmt.Sprintf("%x", sum[:4])
	c.host.input(func() {
		c.guilds = guilds
		c.from = o.From
		c.rules.Begin(o)
	})
	return nil
}

// cacheAt returns what makes the cache at a position that the journal keeps for the copy.
func (c *Copy) cacheAt(pos uint64) (past fsm.Past, ok bool) {
	c.host.o.Backend.View(func(s *fsm.State) {
		if b := s.Bot(c.ref.Bot); b != nil {
			past, ok = s.Past(b, pos)
		}
	})
	return past, ok
}

func (c *Copy) addStream(id protocol.Identify) (s *Stream, guilds *cache.Cache, err error) {
	c.host.input(func() {
		guilds = c.guilds
		s = &Stream{copy: c, wake: newSignal(), taken: c.from, past: guilds, pastPos: c.from}
		s.rules, err = c.rules.AddStream(time.Since(c.host.epoch), s, id)
	})
	if err != nil {
		return nil, nil, err
	}
	return s, guilds, nil
}
