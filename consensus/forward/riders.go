package forward

import (
	"slices"
	"time"

	"github.com/botnode/botnode/consensus"
)

// Riders are commands that aren't urgent: they wait up to Options.Linger to join another batch. An acknowledgement that
// no caller waits for then needs no entry of its own, which halves the disk writes of a bot with few events.

// urgency is how long a command may wait for others.
type urgency uint8

const (
	atOnce urgency = iota // the command doesn't wait
	shares                // the command waits at the leader, for the commands of other nodes
	rides                 // the command waits here, for the next batch
)

// isShared reports whether a batch may wait at the leader for the batches of other nodes. Riders come last in a batch.
// So a batch that begins with a rider has only riders, and those have waited long enough.
func isShared(batch []command) bool {
	return batch[0].urgency == shares &&
		!slices.ContainsFunc(batch, func(c command) bool { return c.urgency == atOnce })
}

// SubmitRider queues a command that may wait for others. It may overtake commands of Submit, or be overtaken. It never
// blocks; done is as for Submit.
func (p *Proposer) SubmitRider(cmd []byte, done func(res []byte, err error)) {
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		p.deliver.add(func() { done(nil, consensus.ErrClosed) })
		return
	}
	if err := p.fits(cmd); err != nil {
		p.mu.Unlock()
		p.deliver.add(func() { done(nil, err) })
		return
	}
	p.riders = append(p.riders, command{cmd, done, time.Now(), rides})
	if len(p.riders) == 1 {
		p.linger.Reset(p.o.Linger)
	}
	p.mu.Unlock()
}

// endLinger sends the riders, unless a batch will take them along soon.
func (p *Proposer) endLinger() {
	comes := p.o.BatchComes != nil && p.o.BatchComes()
	p.mu.Lock()
	var left time.Duration
	if comes && len(p.riders) > 0 {
		left = 3*p.o.Linger - time.Since(p.riders[0].at)
	}
	if left > 0 {
		p.linger.Reset(left)
	}
	p.mu.Unlock()
	if left <= 0 {
		p.FlushRiders()
	}
}

// FlushRiders sends the riders now, if need be in a batch of their own.
func (p *Proposer) FlushRiders() {
	p.mu.Lock()
	p.due = len(p.riders) > 0
	due := p.due
	p.mu.Unlock()
	if due {
		p.poke()
	}
}

func (p *Proposer) poke() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// addRiders adds riders to a batch of size bytes. An empty batch gets riders only once they are due. The caller holds
// p.mu.
func (p *Proposer) addRiders(batch []command, size int) []command {
	p.overdue = false
	if len(p.riders) == 0 {
		return batch
	}
	if len(batch) == 0 && !p.due {
		return batch
	}
	n, _ := p.countFitting(p.riders, size, len(batch) == 0)
	p.overdue = p.due && n == 0
	batch = append(batch, p.riders[:n]...)
	clear(p.riders[:n])
	p.riders = p.riders[n:]
	if len(p.riders) == 0 {
		p.riders = nil
		p.due = false
	}
	return batch
}

// failRiders removes and returns the riders that were queued earlier than before, or all if before is zero. The caller
// holds p.mu.
func (p *Proposer) failRiders(before time.Time) []command {
	n := countQueuedBefore(p.riders, before)
	out := append([]command(nil), p.riders[:n]...)
	p.riders = p.riders[n:]
	return out
}
