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

// This file takes a gateway connection from its IDENTIFY to the Stream that gives it events. The connection belongs to
// a copy, which is one running instance of a worker, or of a client of the proxy that catches up on missed events.

// Open returns a new copy for one shard of a client whose key has fsm.RightCatchUp. The new copy replaces the previous
// copy of that shard. A worker doesn't need Open, since its copy exists before its process starts.
func (h *Host) Open(ctx context.Context, client clients.Client, shard, shards int) (*Copy, error) {
	if err := h.o.Contact(); err != nil {
		return nil, err
	}
	var id uint64
	h.locked(func() { id = h.protocol.NewID() })
	ref := fsm.ConsumerRef{Bot: client.Bot, Consumer: fsm.KeyConsumer(client.Name, shard, shards)}
	self := h.o.Backend.Self()
	res, err := h.commit(ctx, &fsm.Offer{ConsumerRef: ref, Running: true, Copy: fsm.Copy{
		ID: id, Node: self, Supervisor: id, Where: self.ID,
	}})
	if err == nil && res.Code != fsm.OK {
		err = errors.New(res.Msg)
	}
	if err != nil {
		h.input(func() { h.protocol.Forget(id) })
		return nil, err
	}
	h.input(func() { h.protocol.StartClient(ref, id) })
	if c := h.Copy(clients.Client{Copy: id}); c != nil {
		return c, nil
	}
	return nil, errors.New("this node is shutting down")
}

// Begin takes the IDENTIFY of one of the copy's gateway connections, and returns the stream of that connection's
// events. guilds is the cache as it was before the stream's first event. If Begin fails for a client, which has no
// supervisor, it also stops the client's copy.
func (c *Copy) Begin(ctx context.Context, id protocol.Identify) (s *Stream, guilds *cache.Cache, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.serving, cancel)()
	c.identifying.Lock()
	defer c.identifying.Unlock()
	var isFirst, lacksAddon bool
	c.host.input(func() { isFirst, lacksAddon, err = c.protocol.Identify() })
	if err == nil {
		err = c.awaitTurn(ctx)
	}
	var startPos uint64
	if err == nil {
		startPos, err = c.commitIdentify(ctx, id.Intents)
	}
	if err == nil && isFirst {
		err = c.setOrigin(startPos, id.Intents, lacksAddon)
	}
	if err == nil {
		s, guilds, err = c.addStream(id)
	}
	if err != nil && c.supervisor == nil {
		c.Fail(err.Error())
	}
	return s, guilds, err
}

// awaitTurn returns when the protocol lets the copy begin. A copy without an add-on, for instance, has to wait until
// the previous copy has stopped.
func (c *Copy) awaitTurn(ctx context.Context) error {
	backend := c.host.o.Backend
	for {
		changed := backend.Changed() // taken before the check, so that no change is missed
		var mayBegin bool
		c.host.viewLocked(func(s *fsm.State) { mayBegin = c.protocol.MayBegin(s) })
		if mayBegin {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// commitIdentify commits that the copy has identified, and with which intents. It returns the position in the journal
// after which the copy's events begin.
func (c *Copy) commitIdentify(ctx context.Context, intents discord.Intents) (startPos uint64, err error) {
	res, err := c.host.commit(ctx, &fsm.BeginCopy{
		ConsumerRef: c.ref, ID: c.id, Intents: uint64(intents),
		Now: c.host.o.Backend.Wall().UnixMilli(),
	})
	if err != nil {
		return 0, err
	}
	if res.Code != fsm.OK {
		return 0, protocol.ErrStopped
	}
	return res.Version, nil
}

// setOrigin prepares what all connections of the copy begin with, and gives it to the protocol: the guilds, and the
// recent messages. It is called for the copy's first IDENTIFY.
func (c *Copy) setOrigin(startPos uint64, intents discord.Intents, lacksAddon bool) error {
	bot := c.ref.Bot
	origin := protocol.Origin{From: startPos, GuildsAt: startPos, Last: startPos}
	cluster := ""
	beginsWithPresent := false
	c.host.viewLocked(func(s *fsm.State) {
		if b := s.Bot(bot); b != nil {
			cluster = fmt.Sprint(s.ClusterID, " ", s.Generation)
			origin.Last = b.LastPos
		}
		beginsWithPresent = c.worker != nil && c.worker.BeginsWithPresent(s, startPos)
	})
	if beginsWithPresent {
		origin.GuildsAt = origin.Last
	}
	past, ok := c.pastAt(origin.GuildsAt)
	if !ok {
		c.Fail("the worker's pending events were dropped while it was starting")
		return protocol.ErrStopped
	}
	guilds := past.With(c.earlyRepairs(origin.GuildsAt)).Cache()
	c.runs.noteIdentify(intents, guilds)
	c.host.input(func() { c.noteIntents(intents) })

	if !lacksAddon { // only an add-on can keep the listeners from running for old messages
		origin.History = c.history(guilds, origin.GuildsAt, intents, beginsWithPresent)
	}
	// The program gets a key with each event: this prefix and the event's position. The prefix keeps the keys of
	// different clusters and bots apart, and those from before and after a restore.
	sum := sha256.Sum256([]byte(cluster + " " + bot))
	origin.KeyPrefix = fmt.Sprintf("%x", sum[:4])

	c.host.input(func() {
		c.startGuilds = guilds
		c.startPos = origin.GuildsAt
		c.protocol.Begin(origin)
	})
	return nil
}

// pastAt returns a value whose method Cache builds the cache as it was at a position of the journal. ok is false if the
// state no longer keeps what that takes.
func (c *Copy) pastAt(pos uint64) (past fsm.Past, ok bool) {
	c.host.o.Backend.View(func(s *fsm.State) {
		if b := s.Bot(c.ref.Bot); b != nil {
			past, ok = s.Past(b, pos)
		}
	})
	return past, ok
}

// addStream gives the protocol a new gateway connection of the copy.
func (c *Copy) addStream(id protocol.Identify) (s *Stream, guilds *cache.Cache, err error) {
	c.host.input(func() {
		guilds = c.startGuilds
		s = &Stream{copy: c, wake: newSignal(), takenPos: c.startPos, pastGuilds: guilds}
		s.protocol, err = c.protocol.AddStream(time.Since(c.host.timeZero), s, id)
	})
	if err != nil {
		return nil, nil, err
	}
	return s, guilds, nil
}
