package worker

import (
	"context"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/worker/link"
)

// All sizes here are a botlog.Cost.
const (
	// relayBacklog bounds the lines that wait. Beyond it the oldest are dropped, since the newest say why a copy ends.
	relayBacklog = 1 << 20
	// relayBatch is the size at which a message takes no more lines. As JSON it must fit a line of a link.
	relayBatch = 64 << 10
	// A relay sends up to relayBurst at once, and then relayRate a second. So a flood costs the node little, and takes
	// minutes to push the earlier lines out of its store.
	relayBurst = 8 << 20
	relayRate  = 128 << 10
	// relayEvery is how long lines gather after a message that has left none behind.
	relayEvery = 50 * time.Millisecond
	// relayTimeout bounds the wait for the node to take a message. relayFinish bounds that for a copy's last lines.
	relayTimeout = 10 * time.Second
	relayFinish  = 2 * time.Second
)

// relay sends what one copy prints to its node, for `botnode logs`. The copy never waits for it. It has a link of its
// own, because on the supervisor's link a flood of lines could delay the heartbeats.
type relay struct {
	open  func(context.Context) (*link.Conn, error)
	conn  *link.Conn    // nil until there is something to send, and after a failure; run owns it
	added chan struct{} // capacity 1: lines wait

	mu      sync.Mutex // guards what follows
	pid     int
	waiting []link.OutputLine
	cost    int // of waiting
	dropped int // lines that were dropped before those that wait
}

// startRelay starts a relay that gets its links from open. finish sends the lines that wait, and ends the relay. When
// ctx ends, they are given up.
func startRelay(ctx context.Context, open func(context.Context) (*link.Conn, error)) (add func(Line), finish func()) {
	r := &relay{open: open, added: make(chan struct{}, 1)}
	ctx, giveUp := context.WithCancel(ctx)
	printing, endPrinting := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { r.run(ctx, printing) })
	return r.add, func() {
		defer giveUp()
		defer time.AfterFunc(relayFinish, giveUp).Stop()
		endPrinting()
		wg.Wait()
	}
}

func (r *relay) add(l Line) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pid = l.PID
	r.waiting = append(r.waiting, link.OutputLine{Stream: l.Stream, Text: l.Text})
	r.cost += botlog.Cost(l.Text)
	for r.cost > relayBacklog {
		r.removeOldest()
		r.dropped++
	}
	select {
	case r.added <- struct{}{}:
	default:
	}
}

// removeOldest takes the first line out of those that wait. r.mu is held.
func (r *relay) removeOldest() link.OutputLine {
	line := r.waiting[0]
	r.waiting[0] = link.OutputLine{} // lets go of the text
	r.waiting = r.waiting[1:]
	r.cost -= botlog.Cost(line.Text)
	return line
}

// take returns the next message, and the size of its lines. A message that isn't full has all that waited.
func (r *relay) take() (m link.Message, cost int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m = link.Message{Op: link.OpOutput, PID: r.pid, Dropped: r.dropped}
	r.dropped = 0
	for len(r.waiting) > 0 && cost < relayBatch {
		line := r.removeOldest()
		m.Lines = append(m.Lines, line)
		cost += botlog.Cost(line.Text)
	}
	return m, cost
}

// run sends lines at the allowed rate while printing lasts. Then it sends the rest at once, until ctx ends.
func (r *relay) run(ctx, printing context.Context) {
	defer r.disconnect()
	timeFor := func(cost int) time.Duration { return time.Duration(cost) * time.Second / relayRate }
	var nextAt time.Time // when the rate allows the next message; in the past while some of the burst is left
	for printing.Err() == nil {
		cost, ok := r.sendNext(ctx)
		if ok && cost == 0 {
			select {
			case <-r.added:
			case <-printing.Done():
			}
			continue
		}
		if rested := time.Now().Add(-timeFor(relayBurst)); nextAt.Before(rested) {
			nextAt = rested
		}
		nextAt = nextAt.Add(timeFor(cost))
		wait := time.Until(nextAt)
		if !ok {
			wait = max(wait, lastRetry)
		} else if cost < relayBatch {
			wait = max(wait, relayEvery)
		}
		_ = pause.For(printing, wait) // the loop ends with printing
	}
	for {
		if cost, ok := r.sendNext(ctx); !ok || cost == 0 {
			return
		}
	}
}

// sendNext sends a message, unless there is nothing to say. If that fails, its lines count as dropped.
func (r *relay) sendNext(ctx context.Context) (cost int, ok bool) {
	m, cost := r.take()
	if cost == 0 && m.Dropped == 0 {
		return 0, true
	}
	if r.send(ctx, m) == nil {
		return cost, true
	}
	r.disconnect()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.dropped += m.Dropped + len(m.Lines)
	return cost, false
}

// send returns when the node has taken a message, so that the node has a copy's last lines before it learns of the
// copy's end.
func (r *relay) send(ctx context.Context, m link.Message) (err error) {
	if r.conn == nil {
		if r.conn, err = r.open(ctx); err != nil {
			return err
		}
	}
	conn := r.conn
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if err := conn.Send(m); err != nil {
		return err
	}
	_, err = conn.Receive(relayTimeout)
	return err
}

func (r *relay) disconnect() {
	if r.conn != nil {
		_ = r.conn.Close()
		r.conn = nil
	}
}
