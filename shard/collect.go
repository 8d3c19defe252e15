package shard

import (
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/urgency"
	"github.com/botnode/botnode/shard/protocol"
)

// A shard's events are proposed in batches, and a batch waits a short time for more events. Waking a goroutine costs
// more than handling an event. So during that wait, the owner loop wakes only for urgent inputs. It takes the other
// inputs from its queue when the batch is due.

// canWait reports whether an input may stay in the owner loop's queue until the batch is due.
func canWait(in protocol.Input) bool {
	e, ok := in.(protocol.EventRead)
	return ok && e.Urgency == urgency.Later
}

// collect gives the owner the inputs that have stayed in the queue.
func (ol *ownerLoop) collect() {
	if !ol.collects.Load() {
		return
	}
	now := ol.m.o.Wall().UnixMilli()
	for n := len(ol.events); n > 0 && ol.canRead(); n-- {
		in := <-ol.events
		if e, ok := in.(protocol.EventRead); ok {
			e.More = true
			e.Queued = time.Duration(now-e.At) * time.Millisecond
			in = e
		} else {
			ol.refresh()
			ol.step(protocol.Tick{}) // the input may end the connection
		}
		ol.step(in)
	}
	ol.refresh()
	ol.step(protocol.Tick{})
}

// Collects reports whether one of this node's shards is about to propose a batch.
func (m *Manager) Collects() bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	for _, ol := range m.owners {
		if ol.collects.Load() {
			return true
		}
	}
	return false
}

// guesserOf returns the guesser that a bot's shards share, which guesses how urgent an event is. The caller holds mu.
func (m *Manager) guesserOf(bot string) *urgency.Guesser {
	for ref, ol := range m.owners {
		if ref.Bot == bot {
			return ol.guesser
		}
	}
	return new(urgency.Guesser)
}

// tellGuesser tells the guesser the id of the bot's own user, which the state has once a session is live.
func (ol *ownerLoop) tellGuesser() {
	ol.m.o.Machine.View(func(_ uint64, s *fsm.State) {
		if b := s.Bot(ol.ref.Bot); b != nil {
			ol.guesser.SetSelf(b.Cache().SelfID())
		}
	})
}
