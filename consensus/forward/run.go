package forward

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
)

// batch is an entry in flight.
type batch struct {
	cmds []command
	size int // of the entry, in bytes
	res  []byte
	err  error
}

// flight tracks the batches in flight, which all go to one leader in one term, as one stream (see position). After an
// error or a change of leader, nothing is sent until all of them have returned. Then a new stream begins.
type flight struct {
	leader   consensus.Leader
	position position
	count    int
	bytes    int
	sentAt   time.Time // of the newest batch
	broken   bool
	ctx      context.Context
	cancel   context.CancelFunc
	back     chan *batch
	wg       sync.WaitGroup
}

// run sends all batches and receives all outcomes. Only the goroutine of run uses the flight.
func (p *Proposer) run() {
	defer close(p.stopped)
	states := p.o.Raft.Leadership()
	f := &flight{position: position{session: p.session}, cancel: func() {}}
	f.back = make(chan *batch, p.o.MaxInFlight+maxExtra)
	hold := time.NewTimer(time.Hour)
	defer hold.Stop()
	for {
		select {
		case <-p.wake:
		case b := <-f.back:
			p.completeBatch(f, b)
		case _, ok := <-states:
			if !ok {
				states = nil // the node is closed; the queue fails by HoldTimeout or Close
			}
		case <-hold.C:
		case <-p.stop:
			p.finish(f)
			return
		}
		if again := p.pump(f); !again.IsZero() {
			hold.Reset(time.Until(again))
		}
	}
}

// pump sends as many batches as it can. If no leader is known, it fails the commands that have waited too long. It
// returns when it has to be called again even if nothing happens, or the zero time.
func (p *Proposer) pump(f *flight) (again time.Time) {
	leader, _ := p.leaders.current(p.o.Raft)
	if !leader.Known {
		oldest := p.failQueue(consensus.ErrNoLeader, time.Now().Add(-p.o.HoldTimeout))
		if oldest.IsZero() {
			return time.Time{}
		}
		return oldest.Add(p.o.HoldTimeout + time.Millisecond)
	}
	if leader.ID != f.leader.ID || leader.Term != f.leader.Term {
		f.leave()
	}
	if f.broken || f.leader.ID == "" {
		if f.count > 0 {
			return time.Time{}
		}
		f.begin(leader)
	}
	extraAt := f.sentAt.Add(extraAfter)
	for f.count < p.o.MaxInFlight || p.hasRoomForExtra(f) {
		if f.count >= p.o.MaxInFlight && time.Now().Before(extraAt) {
			return extraAt
		}
		cmds := p.takeBatch()
		if len(cmds) == 0 {
			break
		}
		p.send(f, cmds)
	}
	return time.Time{}
}

// While commits are slow, the usual number of batches in flight would carry too little, and each command would wait for
// a whole commit before its own. So all that waits is sent once the newest batch has been in flight for extraAfter.
const (
	extraAfter = 100 * time.Millisecond
	maxExtra   = 28
)

// hasRoomForExtra reports whether a batch may be sent beyond Options.MaxInFlight. The bytes in flight stay within what
// that many batches may have, since a slow line may be the reason why the commits are slow.
func (p *Proposer) hasRoomForExtra(f *flight) bool {
	return f.count < p.o.MaxInFlight+maxExtra && f.bytes <= (p.o.MaxInFlight-1)*p.o.MaxBatchBytes
}

// leave ends a stream: the batches in flight return now, with an unknown outcome.
func (f *flight) leave() {
	f.broken = true
	f.cancel()
}

// begin starts a new stream to a leader. No batch may be in flight.
func (f *flight) begin(leader consensus.Leader) {
	f.cancel()
	f.ctx, f.cancel = context.WithCancel(context.Background())
	f.leader = leader
	f.broken = false
	f.position.stream++
	f.position.seq = 0
}

// slowestLine is the lowest network speed that is allowed for, in bytes a second. A batch's timeout grows by the time
// that it and the batches before it take at this speed. If a large entry timed out while it is being replicated, its
// sender would queue one copy after another behind it.
const slowestLine = 256 << 10

// send sends one batch. If this node leads, the call of Propose fixes the order; otherwise the leader's Acceptor orders
// by sequence number. The goroutine only waits for the answer.
func (p *Proposer) send(f *flight, cmds []command) {
	b := &batch{cmds: cmds}
	parts := make([][]byte, len(cmds))
	for i, c := range cmds {
		parts[i] = c.bytes
	}
	entry := p.o.Encode(parts)
	if err := p.o.Raft.Fits(entry); err != nil {
		// The leader would reject the entry, which would break the stream for later batches.
		p.deliver.add(func() {
			for _, c := range cmds {
				c.done(nil, err)
			}
		})
		return
	}
	b.size = len(entry)
	f.count++
	f.sentAt = time.Now()
	f.bytes += b.size
	limit := p.o.CallTimeout + time.Duration(f.bytes)*time.Second/slowestLine
	at := f.position
	ctx := f.ctx
	f.position.seq++
	shared := isShared(cmds)
	if f.leader.ID == p.o.Raft.ID() {
		future := propose(p.o.Raft, entry, shared)
		f.wg.Go(func() {
			b.waitLocal(ctx, future, limit, p.o.EncodeResult)
			f.back <- b
		})
		return
	}
	addr := f.leader.Addr
	req := encodeEntry(at, entry)
	if shared {
		req[0] = askShared
	}
	f.wg.Go(func() {
		b.callRemote(ctx, p.o.Caller, addr, req, limit)
		f.back <- b
	})
}

// waitLocal waits for the outcome of a batch that was proposed on this node, and stores the outcome in b.
func (b *batch) waitLocal(ctx context.Context, f *consensus.Future, limit time.Duration, encode func(any) []byte) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	_, res, err := f.Wait(ctx)
	if err != nil {
		b.err = err
		return
	}
	b.res = encode(res)
}

// callRemote sends a batch to the leader at addr, and stores the outcome in b.
func (b *batch) callRemote(ctx context.Context, c consensus.Caller, addr string, req []byte, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	answer, err := c.Call(ctx, addr, req)
	if err != nil {
		b.err = consensus.Unknown(err)
		return
	}
	_, b.res, b.err = decodeOutcome(answer)
}

// completeBatch gives the outcome of a batch to its commands.
func (p *Proposer) completeBatch(f *flight, b *batch) {
	f.count--
	f.bytes -= b.size
	var parts [][]byte
	if b.err == nil {
		p.commitTook.Store(int64(time.Since(b.cmds[0].at)))
		parts, b.err = p.split(b)
	} else {
		f.broken = true
		// A small batch may time out behind another node's large entry. If this node has a large batch in flight, that
		// isn't cancelled then, because it would only be sent again.
		largeInFlight := f.bytes > p.o.MaxInFlight*p.o.MaxBatchBytes
		if !largeInFlight || !errors.Is(b.err, context.DeadlineExceeded) {
			f.leave()
		}
		p.o.Logger.Debug("a batch of Raft writes failed", zap.String("leader", f.leader.ID),
			zap.Int("commands", len(b.cmds)), zap.Error(b.err))
	}
	p.deliver.add(func() {
		for i, c := range b.cmds {
			if b.err != nil {
				c.done(nil, b.err)
			} else {
				c.done(parts[i], nil)
			}
		}
	})
}

// split splits the result by command. If that fails, the commands were applied but their results are unknown.
func (p *Proposer) split(b *batch) ([][]byte, error) {
	parts, err := p.o.SplitResults(b.res, len(b.cmds))
	if err == nil && len(parts) != len(b.cmds) {
		err = fmt.Errorf("got %d results for %d writes", len(parts), len(b.cmds))
	}
	if err != nil {
		return nil, consensus.Unknown(fmt.Errorf("can't decode the results of a batch of Raft writes: %w", err))
	}
	return parts, nil
}

// finish ends the stream and waits for the batches in flight.
func (p *Proposer) finish(f *flight) {
	f.leave()
	f.wg.Wait()
	for f.count > 0 {
		p.completeBatch(f, <-f.back)
	}
}

// deliverer runs the done callbacks in order on its own goroutine, so that a callback which submits a command can't
// block the sending. Its list is bounded by the commands that were queued or in flight.
type deliverer struct {
	mu     sync.Mutex
	list   []func()
	closed bool
	wake   chan struct{}
	// ended is closed when everything was delivered after close.
	ended chan struct{}
}

func newDeliverer() *deliverer {
	return &deliverer{wake: make(chan struct{}, 1), ended: make(chan struct{})}
}

func (d *deliverer) add(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		go f() // run may have ended
		return
	}
	d.list = append(d.list, f)
	d.poke()
}

func (d *deliverer) close() {
	d.mu.Lock()
	d.closed = true
	d.mu.Unlock()
	d.poke()
}

func (d *deliverer) poke() {
	select {
	case d.wake <- struct{}{}:
	default:
	}
}

func (d *deliverer) run() {
	defer close(d.ended)
	for range d.wake {
		d.mu.Lock()
		list := d.list
		closed := d.closed
		d.list = nil
		d.mu.Unlock()
		for _, f := range list {
			f()
		}
		if closed {
			return
		}
	}
}
