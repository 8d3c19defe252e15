package forward

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
)

// Options configure a proposer.
type Options struct {
	// Raft is the local node. It names the leader, and takes the batches if it is the leader.
	Raft *consensus.Raft
	// Caller reaches Acceptor.Handle of other nodes.
	Caller consensus.Caller
	// Encode builds one log entry from commands.
	Encode func(cmds [][]byte) []byte
	// EncodeResult encodes the machine's result for such an entry. The leader's Acceptor uses the same function.
	EncodeResult func(any) []byte
	// SplitResults splits an encoded result into one result for each of the n commands.
	SplitResults func(res []byte, n int) ([][]byte, error)
	// MaxCommandBytes bounds one command before Encode; 0 means no bound.
	MaxCommandBytes int
	// MaxBatchBytes bounds a batch (default 256 KiB). A larger command goes alone; none is split.
	MaxBatchBytes int
	// MaxInFlight is how many batches may be in flight while commits are quick (default 4).
	MaxInFlight int
	// QueueBytes bounds the commands that wait to be sent (default 8 MiB).
	QueueBytes int
	// Linger is how long a rider, which is a command that isn't urgent, waits for a batch to join (default 50 ms). See
	// SubmitRider.
	Linger time.Duration
	// BatchComes, if set, reports whether a batch is about to be submitted. Riders then wait three times as long.
	BatchComes func() bool
	// CallTimeout bounds one batch (default 5 s, plus time for the bytes in flight); then its outcome is unknown.
	CallTimeout time.Duration
	// HoldTimeout is how long a command or a read waits for a leader to be known (default 1 s), before it fails with
	// consensus.ErrNoLeader.
	HoldTimeout time.Duration
	// Logger defaults to a silent one.
	Logger *zap.Logger
}

// Proposer batches this node's commands into entries and sends them to the current leader.
//
// While batches are in flight, the next one fills; otherwise a command is sent at once. Commands are applied in the
// order of Submit until an error occurs. After an error, a command may be applied without its predecessor, so each
// command must check the state that it needs.
type Proposer struct {
	o       Options
	session uint64
	leaders leaderWatch
	// commitTook is the time.Duration that LastCommitTook returns.
	commitTook atomic.Int64

	mu      sync.Mutex
	queue   []command
	queued  int // bytes in queue
	riders  []command
	due     bool        // the riders have waited long enough
	overdue bool        // the riders are due, and the last batch had no room for them
	linger  *time.Timer // sets due
	// space is closed and replaced when the queue shrinks.
	space  chan struct{}
	closed bool

	// wake holds a token if the queue may have grown.
	wake chan struct{}
	// stop is closed when Close begins, stopped when run has ended.
	stop, stopped chan struct{}
	startOnce     sync.Once
	stopOnce      sync.Once
	deliver       *deliverer
}

// command waits in the queue.
type command struct {
	bytes   []byte
	done    func(res []byte, err error)
	at      time.Time
	urgency urgency
}

// New makes a proposer; Start starts it.
func New(o Options) *Proposer {
	o.MaxBatchBytes = cmp.Or(o.MaxBatchBytes, 256<<10)
	o.MaxInFlight = cmp.Or(o.MaxInFlight, 4)
	o.QueueBytes = cmp.Or(o.QueueBytes, 8<<20)
	o.CallTimeout = cmp.Or(o.CallTimeout, 5*time.Second)
	o.Linger = cmp.Or(o.Linger, 50*time.Millisecond)
	o.HoldTimeout = cmp.Or(o.HoldTimeout, time.Second)
	if o.Logger == nil {
		o.Logger = zap.NewNop()
	}
	p := &Proposer{
		o: o, session: rand.Uint64(), space: make(chan struct{}), wake: make(chan struct{}, 1),
		stop: make(chan struct{}), stopped: make(chan struct{}), deliver: newDeliverer(),
	}
	p.linger = time.AfterFunc(time.Hour, p.endLinger)
	p.linger.Stop()
	return p
}

// Start starts the proposer's goroutines.
func (p *Proposer) Start() {
	p.startOnce.Do(func() {
		go p.deliver.run()
		go p.run()
	})
}

// Close fails queued commands with consensus.ErrClosed and those in flight with consensus.ErrUnknownOutcome, and
// returns after every done callback has run. It is idempotent. It must not be called from a done callback.
func (p *Proposer) Close() error {
	p.stopOnce.Do(func() {
		p.mu.Lock()
		p.closed = true
		p.linger.Stop()
		p.mu.Unlock()
		close(p.stop)
		p.startOnce.Do(func() { // never started: there is nothing to wait for
			close(p.stopped)
			go p.deliver.run()
		})
		<-p.stopped
		p.failQueue(consensus.ErrClosed, time.Time{})
		p.deliver.close()
	})
	<-p.deliver.ended
	return nil
}

// LastCommitTook returns how long the last committed batch has taken since its first command was submitted.
func (p *Proposer) LastCommitTook() time.Duration { return time.Duration(p.commitTook.Load()) }

func (p *Proposer) isClosed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.closed
}

// Submit queues a command, and blocks while the queue is full. done is called exactly once. All
// callbacks share one goroutine, in the order of the outcomes, so done must not block for long. cmd
// must not be changed.
func (p *Proposer) Submit(cmd []byte, done func(res []byte, err error)) {
	if err := p.SubmitContext(context.Background(), cmd, done); err != nil {
		done(nil, err)
	}
}

// SubmitShared is Submit for a command that is sent at the same moment as commands of other nodes. The leader waits
// briefly for those, and writes all together: see consensus.Raft.ProposeShared.
func (p *Proposer) SubmitShared(cmd []byte, done func(res []byte, err error)) {
	if err := p.submit(context.Background(), command{bytes: cmd, done: done, urgency: shares}); err != nil {
		done(nil, err)
	}
}

// SubmitContext is Submit, but waits for room in the queue only until ctx ends. If it returns an error, the command
// wasn't queued and done won't be called.
func (p *Proposer) SubmitContext(ctx context.Context, cmd []byte, done func(res []byte, err error)) error {
	return p.submit(ctx, command{bytes: cmd, done: done})
}

// submit queues a command, and waits for room while the queue is full.
func (p *Proposer) submit(ctx context.Context, c command) error {
	for {
		space, err := p.enqueue(c)
		if !errors.Is(err, consensus.ErrBusy) {
			return err
		}
		select {
		case <-space:
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", consensus.ErrBusy, context.Cause(ctx))
		case <-p.stop:
			return consensus.ErrClosed
		}
	}
}

// enqueue queues a command. With consensus.ErrBusy it returns a channel that is closed when there may be room.
func (p *Proposer) enqueue(c command) (<-chan struct{}, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, consensus.ErrClosed
	}
	if err := p.fits(c.bytes); err != nil {
		return nil, err
	}
	if p.queued > 0 && p.queued+len(c.bytes) > p.o.QueueBytes {
		return p.space, consensus.ErrBusy
	}
	c.at = time.Now()
	p.queue = append(p.queue, c)
	p.queued += len(c.bytes)
	p.poke()
	return nil, nil
}

// fits returns nil for a command that may be proposed, else consensus.ErrTooLarge.
func (p *Proposer) fits(cmd []byte) error {
	if most := p.o.MaxCommandBytes; most > 0 && len(cmd) > most {
		return fmt.Errorf("%w: the write is %d bytes, limit is %d", consensus.ErrTooLarge, len(cmd), most)
	}
	return nil
}

// takeBatch removes the commands of the next batch from the queue, and adds riders to them. It returns none if there is
// nothing to send.
func (p *Proposer) takeBatch() []command {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.overdue && len(p.riders) > 0 {
		return p.addRiders(nil, 0)
	}
	n, size := p.countFitting(p.queue, 0, true)
	return p.addRiders(p.remove(n), size)
}

// countFitting returns how many of the first commands fit a batch that already has size bytes, and the batch's size
// with them. An empty batch takes one command however large it is.
func (p *Proposer) countFitting(cmds []command, size int, empty bool) (n, newSize int) {
	for _, c := range cmds {
		if !empty && size+len(c.bytes) > p.o.MaxBatchBytes {
			break
		}
		size += len(c.bytes)
		empty = false
		n++
	}
	return n, size
}

// countQueuedBefore returns how many of the first commands were queued before a time. The zero time stands for all
// commands.
func countQueuedBefore(cmds []command, before time.Time) (n int) {
	if before.IsZero() {
		return len(cmds)
	}
	for n < len(cmds) && cmds[n].at.Before(before) {
		n++
	}
	return n
}

// remove takes the first n commands off the queue and wakes the callers that wait for space. The caller holds p.mu.
func (p *Proposer) remove(n int) []command {
	if n == 0 {
		return nil
	}
	out := append([]command(nil), p.queue[:n]...)
	clear(p.queue[:n]) // release the commands; the backing array stays in use
	p.queue = p.queue[n:]
	for _, c := range out {
		p.queued -= len(c.bytes)
	}
	close(p.space)
	p.space = make(chan struct{})
	return out
}

// failQueue fails the commands queued earlier than before, or all if before is zero. It returns the time at which the
// oldest remaining command was queued.
func (p *Proposer) failQueue(err error, before time.Time) (oldest time.Time) {
	p.mu.Lock()
	n := countQueuedBefore(p.queue, before)
	out := append(p.remove(n), p.failRiders(before)...)
	if len(p.queue) > 0 {
		oldest = p.queue[0].at
	}
	if len(p.riders) > 0 {
		if at := p.riders[0].at; oldest.IsZero() || at.Before(oldest) {
			oldest = at
		}
	}
	p.mu.Unlock()
	for _, c := range out {
		p.deliver.add(func() { c.done(nil, err) })
	}
	return oldest
}
