package fsm

import (
	"slices"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
)

// arrivals queues a bot's guilds that are being cached in steps, oldest first. A second large guild
// waits for the first, as it would if each were cached in one step.
type arrivals struct {
	queue []*arrival
	of    map[discord.Snowflake]*arrival // the queue's items by guild
}

func newArrivals() arrivals { return arrivals{of: make(map[discord.Snowflake]*arrival)} }

func (q *arrivals) add(a *arrival) {
	q.queue = append(q.queue, a)
	q.of[a.guild] = a
}

// next removes the first arrival.
func (q *arrivals) next() {
	delete(q.of, q.queue[0].guild)
	q.queue = slices.Delete(q.queue, 0, 1) // Delete clears the stale pointer
}

// now returns a copy of the queue.
func (q *arrivals) now() (all []arrival) {
	for _, a := range q.queue {
		all = append(all, *a)
	}
	return all
}

// digestArrivals sums up the arrivals. sum returns an entry's digest.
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

// write writes an arrival's events, each with the progress of the first.
func (a *arrival) write(w *sectionWriter) {
	for _, h := range a.events {
		w.item(func(e *writer) {
			e.byte(a.Stage)
			e.uint(uint64(a.At))
			h.encode(e)
			e.bytes(h.slices)
			e.bool(h.deep)
		})
	}
}

// loadQueuedEvent restores a queued event from a snapshot.
func (s *State) loadQueuedEvent(r *reader) error {
	at := cache.Arrival{Stage: r.byte(), At: int(r.uint())}
	h := &queuedEvent{Entry: decodeEntry(r), slices: r.bytes(), deep: r.bool()}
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
