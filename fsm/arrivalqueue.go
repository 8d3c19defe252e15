package fsm

import (
	"slices"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
)

// arrivals is the queue of a bot's guilds that are so large that they are cached in steps (see arrival), the oldest
// first. A second large guild waits for the first, as it would if each guild were cached in one step.
type arrivals struct {
	queue []*arrival
	of    map[discord.Snowflake]*arrival // the queue's items by guild
}

func newArrivals() arrivals { return arrivals{of: make(map[discord.Snowflake]*arrival)} }

func (q *arrivals) add(a *arrival) {
	q.queue = append(q.queue, a)
	q.of[a.guild] = a
}

// removeFirst removes the first arrival from the queue.
func (q *arrivals) removeFirst() {
	delete(q.of, q.queue[0].guild)
	q.queue = slices.Delete(q.queue, 0, 1) // Delete clears the stale pointer
}

// capture returns a copy of the queue, for a snapshot.
func (q *arrivals) capture() (all []arrival) {
	for _, a := range q.queue {
		all = append(all, *a)
	}
	return all
}

// digestArrivals returns the digest of the bot's arrivals. The function sum returns the digest of one entry.
func (b *Bot) digestArrivals(sum func(*Entry) Digest) (all Digest) {
	for i, a := range b.arrivals.queue {
		var w writer
		w.byte('a')
		w.uint(uint64(i))
		w.byte(a.Stage)
		w.uint(uint64(a.At))
		for _, h := range a.events {
			d := sum(h.Entry)
			w.uint(d.Hi)
			w.uint(d.Lo)
		}
		all.add(w.hash())
	}
	return all
}

// write writes an arrival's events to a snapshot.
func (a *arrival) write(w *sectionWriter) {
	for _, h := range a.events {
		w.item(func(x codec) { h.wire(x, &a.Arrival) })
	}
}

// wire also repeats, for each event, how far the first event of its arrival has been cached.
func (h *queuedEvent) wire(x codec, first *cache.Arrival) {
	x.byte(&first.Stage)
	x.uint(&first.At)
	h.Entry.wire(x)
	x.bytes(&h.slices)
	x.bool(&h.deep)
}

// loadQueuedEvent restores a queued event from a snapshot.
func (s *State) loadQueuedEvent(r *reader) error {
	var at cache.Arrival
	h := &queuedEvent{Entry: new(Entry)}
	h.wire(reading(r), &at)
	b, sh, _ := s.shard(h.Bot, h.Shard)
	if sh == nil || r.err != nil {
		r.fail("a queued event refers to an unknown shard")
		return r.err
	}
	a := b.arrivals.of[h.Guild]
	if a == nil {
		a = &arrival{guild: h.Guild, Arrival: at}
		b.arrivals.add(a)
	}
	b.queueEvent(a, h)
	return nil
}
