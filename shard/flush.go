package shard

import (
	"context"
	"slices"
	"sync"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// flush asks an owner loop to commit the events that it has read. The loop handles it, and doesn't pass it on to the
// protocol.Owner.
type flush struct {
	protocol.Input
	last int64         // the sequence number of the newest of those events
	done chan struct{} // closed when that event is committed or dropped
}

// Flush has all owners commit the events that they have read, and waits until they have. It waits no longer than
// messageTimeout for an owner. Events that such an owner doesn't commit are read again by the shard's next owner.
func (m *Manager) Flush(ctx context.Context) {
	owners := map[string]bool{}
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		for _, name := range s.BotNames() {
			b := s.Bot(name)
			for sh := range b.EachShard() {
				if !sh.Owner.None() && s.EventDelayMS(b) > 0 {
					owners[sh.Owner.ID] = true
				}
			}
		}
	})
	m.flushAt(ctx, owners, message{Kind: msgFlush})
}

// FlushGuild is Flush for the shard of one guild, or if guild is 0 for all shards of a bot. It also waits for the
// events that are being committed already.
func (m *Manager) FlushGuild(ctx context.Context, bot string, guild discord.Snowflake) {
	owners := map[string]bool{}
	msg := message{Kind: msgFlush, Bot: bot}
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		b := s.Bot(bot)
		if b == nil || b.Layout == 0 {
			return
		}
		if guild != 0 {
			msg.Shard = b.ShardOf(guild)
		}
		for sh := range b.EachShard() {
			if !sh.Owner.None() && msg.asksToFlush(fsm.ShardRef{Bot: bot, Shard: sh.Key}) {
				owners[sh.Owner.ID] = true
			}
		}
	})
	m.flushAt(ctx, owners, msg)
}

// asksToFlush reports whether a msgFlush is for a shard. It is for all bots, or all of a bot's shards, if it names
// none.
func (msg *message) asksToFlush(ref fsm.ShardRef) bool {
	isOfBot := msg.Bot == "" || msg.Bot == ref.Bot
	return isOfBot && (msg.Shard == fsm.ShardKey{} || msg.Shard == ref.Shard)
}

func (m *Manager) flushAt(ctx context.Context, owners map[string]bool, msg message) {
	ctx, cancel := context.WithTimeout(ctx, messageTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for id := range owners {
		wg.Go(func() { _, _ = m.send(ctx, id, msg) })
	}
	wg.Wait()
}

// flushOwn handles a msgFlush.
func (m *Manager) flushOwn(ctx context.Context, msg message) {
	ctx, cancel := context.WithTimeout(ctx, messageTimeout)
	defer cancel()
	var waits []chan struct{}
	for ref, st := range m.Status() {
		if !st.Mine || st.Full || !msg.asksToFlush(ref) {
			continue
		}
		f := flush{done: make(chan struct{})}
		select {
		case m.findOwnerLoop(ref).events <- f: // behind the events that the shard's connection has read
			waits = append(waits, f.done)
			signal(m.findOwnerLoop(ref).urgent)
		case <-ctx.Done():
		}
	}
	for _, done := range waits {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
}

// beginFlush has the events proposed that wait in the owner's buffer.
func (ol *ownerLoop) beginFlush(f flush) {
	f.last = ol.owner.LastRead()
	ol.flushes = append(ol.flushes, f)
	ol.step(protocol.Flush{})
}

// endFlushes answers the flushes whose events are committed, or dropped with their connection.
func (ol *ownerLoop) endFlushes() {
	ol.flushes = slices.DeleteFunc(ol.flushes, func(f flush) bool {
		if ol.owner.Holds(f.last) {
			return false
		}
		close(f.done)
		return true
	})
}
