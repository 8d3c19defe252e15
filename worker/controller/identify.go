package controller

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/worker/link"
)

// Identify is what a gateway connection asks for.
type Identify struct {
	Shard, Shards int
	Intents       discord.Intents
	// Passes reports whether the connection gets an event.
	Passes func(*fsm.Entry) bool
}

// origin is where a copy begins.
type origin struct {
	guilds  *cache.Cache
	history []*fsm.Entry
}

// keyDrainTimeout is how long a replaced client has to confirm its events. Its machine may be dead.
const keyDrainTimeout = 2 * time.Second

var errStopping = errors.New("this worker process is being stopped")

// Open returns a new copy for a client whose key has fsm.RightCatchUp. It replaces the shard's previous one.
func (h *Host) Open(ctx context.Context, client clients.Client, shard, shards int) (*Copy, error) {
	if err := h.ready(); err != nil {
		return nil, err
	}
	ref, id := fsm.ConsumerRef{Bot: client.Bot, Consumer: fsm.KeyConsumer(client.Name, shard, shards)}, h.newID()
	self := h.o.Backend.Self()
	res, err := h.commit(ctx, &fsm.Offer{ConsumerRef: ref, Running: true, Copy: fsm.Copy{
		ID: id, Node: self, Supervisor: id, Where: self.ID,
	}})
	if err == nil && res.Code != fsm.OK {
		err = errors.New(res.Msg)
	}
	if err != nil {
		h.forget(id)
		return nil, err
	}
	c := newCopy(h, ref, id, link.Settings{DrainTimeoutMS: keyDrainTimeout.Milliseconds()})
	if !c.start("") {
		return nil, errClosed
	}
	return c, nil
}

// Contacted records that the program has come to this node.
func (c *Copy) Contacted() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.contacted = true
}

// Begin takes a gateway connection. guilds is the cache as it was before the first event that the stream will have.
func (c *Copy) Begin(ctx context.Context, id Identify) (s *Stream, guilds *cache.Cache, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.serving, cancel)()
	c.beginning.Lock()
	defer c.beginning.Unlock()
	c.mu.Lock()
	first := c.keyPrefix == ""
	if first {
		c.plain = !c.hooked
	}
	plain := c.plain
	c.mu.Unlock()
	if plain && first {
		err = c.takeOver(ctx)
	}
	if err == nil {
		err = c.beginCursor(ctx, id.Intents, first)
	}
	if err == nil {
		s, guilds, err = c.addStream(id)
	}
	if err != nil && c.supervisor == nil {
		c.Fail(err.Error())
	}
	return s, guilds, err
}

// takeOver waits until no other copy runs events. A library without an add-on can't follow with its listeners muted.
func (c *Copy) takeOver(ctx context.Context) error {
	if c.standby {
		c.Fail("a standby needs botnode's add-on, which didn't load in this worker or doesn't support its library; " +
			"use discord.js 14 or discord.py 2, or remove --standby")
		return errStopping
	}
	c.mu.Lock()
	c.propose(fsm.CopyReady)
	c.mu.Unlock()
	return c.host.await(ctx, func() bool {
		consumer := c.host.consumer(c.ref)
		me, _ := consumer.Copy(c.id)
		other := func(cp fsm.Copy) bool { return cp.ID != c.id && cp.State == fsm.CopyDraining }
		return me.Serves() && !slices.ContainsFunc(consumer.Copies, other)
	})
}

// beginCursor commits the IDENTIFY. After the first one it makes the guilds at the copy's position.
func (c *Copy) beginCursor(ctx context.Context, intents discord.Intents, first bool) error {
	backend := c.host.o.Backend
	res, err := c.host.commit(ctx, &fsm.BeginCopy{
		ConsumerRef: c.ref, ID: c.id, Intents: uint64(intents), Now: backend.Wall().UnixMilli(),
	})
	switch {
	case err != nil:
		return err
	case res.Code != fsm.OK:
		return errStopping
	case !first:
		return nil
	}
	from := res.Version
	past, ok := c.cacheAt(from)
	if !ok {
		c.Fail("the worker's pending events were dropped while it was starting")
		return errStopping
	}
	o := &origin{guilds: past.Cache()}
	if !c.plain {
		o.history = c.history(o.guilds, from)
	}
	cluster, last := "", from
	backend.View(func(s *fsm.State) {
		if b := s.Bot(c.ref.Bot); b != nil {
			cluster, last = fmt.Sprint(s.ClusterID, " ", s.Generation), b.LastPos
		}
	})
	sum := sha256.Sum256([]byte(cluster + " " + c.ref.Bot))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.origin, c.read, c.answers, c.keyPrefix = o, from, last, fmt.Sprintf("%x", sum[:4])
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

func (c *Copy) addStream(id Identify) (*Stream, *cache.Cache, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	shard, shards := id.Shard, id.Shards
	if c.supervisor == nil { // each shard of a key is a consumer of its own
		shard, shards = 0, 1
	}
	if c.following || len(c.streams) > 0 && shards != c.shards {
		c.halt(end{why: "the worker logged in (IDENTIFY) twice; " +
			"it must run only one Discord client, or one set of shards"})
	}
	if c.end != nil {
		return nil, nil, errStopping
	}
	if old := c.streams[shard]; old != nil { // the library has given it up, and the node doesn't know yet
		old.over = true
		old.wake.raise()
	}
	s := &Stream{copy: c, shard: shard, passes: id.Passes, since: time.Now(), wake: newSignal(), taken: c.read}
	s.past, s.pastPos = c.origin.guilds, c.read
	c.streams[shard], c.shards = s, shards
	c.wake.raise()
	return s, c.origin.guilds, nil
}
