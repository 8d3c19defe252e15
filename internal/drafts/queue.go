package drafts

import (
	"context"
	"time"

	"github.com/botnode/botnode/fsm"
)

// queue is for handlers that must rerun although their requests went out. The first rerun is concurrent. Handlers
// that conflict even then use the same keys across several requests and undo each other's runs, so they run one at a
// time. The drafts' mutex guards the queue.
type queue struct {
	losses map[turnID]loss
	holds  map[string]turnID // the turn that holds each key, among those that run one at a time
	freed  chan struct{}     // closed and replaced when keys are free again
}

// turnID names a handler's turn at an event, across all of its runs.
type turnID struct {
	shard   fsm.ShardKey
	pos     uint64
	handler string
}

type loss struct {
	runs  int       // number of discarded runs
	until time.Time // expiry of this record: by then the handler may run elsewhere, or hang

	wasted time.Duration // the longest of those runs
}

func newQueue() queue {
	return queue{losses: make(map[turnID]loss), holds: make(map[string]turnID), freed: make(chan struct{})}
}

func (r *run) id() turnID { return turnID{r.entry.Shard, r.entry.Pos, r.handler} }

// lost records a discarded run, and waits until the turn's handler may run again.
func (d *Drafts) lost(ctx context.Context, t *Turn) error {
	d.mu.Lock()
	runs := d.again.losses[t.id()].runs + 1
	d.again.losses[t.id()] = loss{runs: runs, until: d.now().Add(d.time), wasted: max(t.wasted, t.took)}
	d.mu.Unlock()
	for {
		d.mu.Lock()
		wait, freed := d.claim(t), d.again.freed
		d.mu.Unlock()
		if wait <= 0 {
			return nil
		}
		timer := time.NewTimer(wait)
		select {
		case <-freed:
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return context.Cause(ctx)
		}
		timer.Stop()
	}
}

// wasted returns the longest of a turn's discarded runs.
func (d *Drafts) wasted(id turnID) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.again.losses[id].wasted
}

// claim takes a turn's keys for its next run, all or none, if it has to run alone. If another turn holds one of them,
// claim returns the longest time to wait.
func (d *Drafts) claim(t *Turn) (wait time.Duration) {
	q, now, id := &d.again, d.now(), t.id()
	mine := q.losses[id]
	if mine.runs < 2 {
		return 0
	}
	keys := t.keys()
	for _, key := range keys {
		if other, held := q.holds[key]; held && other != id {
			wait = max(wait, q.losses[other].until.Sub(now))
		}
	}
	if wait > 0 {
		return wait
	}
	mine.until = now.Add(d.time)
	q.losses[id] = mine
	for _, key := range keys {
		q.holds[key] = id
	}
	return 0
}

// release forgets a finished turn's losses, and frees its keys.
func (d *Drafts) release(t *Turn) {
	q, now := &d.again, d.now()
	if len(q.losses) == 0 {
		return
	}
	delete(q.losses, t.id())
	for id, l := range q.losses {
		if now.After(l.until) {
			delete(q.losses, id)
		}
	}
	freed := false
	for key, id := range q.holds {
		if _, lost := q.losses[id]; !lost {
			delete(q.holds, key)
			freed = true
		}
	}
	if freed {
		close(q.freed)
		q.freed = make(chan struct{})
	}
}
