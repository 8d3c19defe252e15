package consensus

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/internal/base/pause"
)

// Future is the outcome of a proposal, now or later.
type Future struct {
	// done is closed when the fields below are final.
	done  chan struct{}
	once  sync.Once
	index uint64
	res   any
	err   error
}

// Done is closed when the proposal has a result or an error, which may be ErrUnknownOutcome.
func (f *Future) Done() <-chan struct{} { return f.done }

// Result waits for the outcome: the entry's index and the machine's result, or an error. NotAppended reports whether
// the error proves that the entry isn't in the log.
func (f *Future) Result() (index uint64, res any, err error) {
	<-f.done
	return f.index, f.res, f.err
}

// Wait is Result with a deadline. When ctx ends first, the outcome is unknown.
func (f *Future) Wait(ctx context.Context) (index uint64, res any, err error) {
	select {
	case <-f.done:
		return f.index, f.res, f.err
	case <-ctx.Done():
		return 0, nil, Unknown(context.Cause(ctx))
	}
}

func (f *Future) complete(index uint64, res any, err error) {
	f.once.Do(func() {
		f.index = index
		f.res = res
		f.err = err
		close(f.done)
	})
}

func failed(err error) *Future {
	f := &Future{done: make(chan struct{})}
	f.complete(0, nil, err)
	return f
}

// Propose appends an entry on the leader, in the order of calls. It blocks only while raft's own queue is full. The
// entry must not be changed any more.
func (r *Raft) Propose(entry []byte) *Future {
	if err := r.Fits(entry); err != nil {
		return failed(err)
	}
	return r.proposals.propose(entry)
}

// Fits returns ErrTooLarge unless the entry may be proposed. The limit is the same on the leader and on followers.
func (r *Raft) Fits(entry []byte) error {
	if len(entry) == 0 || len(entry) > r.opts.MaxEntryBytes {
		return fmt.Errorf("%w: got %d bytes, must be 1 to %d", ErrTooLarge, len(entry), r.opts.MaxEntryBytes)
	}
	return nil
}

// proposals hands entries to raft in order and completes their futures.
type proposals struct {
	raft    *raft.Raft
	metrics Metrics
	disk    func() Disk

	// order is held while an entry is handed to raft, so that entries are appended in the order of calls. Its holder
	// waits while raft's queue is full.
	order pause.Mutex
	// gathered holds the entries that wait for the timer gather. The mutex order guards it.
	gathered []proposal
	gather   *time.Timer
	// inRaft queues the proposals handed to raft, in that order.
	inRaft chan handed
	// unanswered counts the proposals that raft has, and hasn't answered.
	unanswered atomic.Int64
	// stop is closed when raft is gone.
	stop chan struct{}
	wg   sync.WaitGroup
	// suspended is set while the leadership is being transferred.
	suspended atomic.Bool

	mu     sync.Mutex
	closed bool
	open   map[*Future]struct{}
	// empty is closed once closed is set and open is empty.
	empty chan struct{}
}

type handed struct {
	future *Future
	apply  raft.ApplyFuture
	at     time.Time
}

// inRaftMax bounds the proposals that wait for their outcome.
const inRaftMax = 1024

func newProposals(rf *raft.Raft, o Options, disk func() Disk) *proposals {
	p := &proposals{
		raft: rf, metrics: o.Metrics, disk: disk, inRaft: make(chan handed, inRaftMax), stop: make(chan struct{}),
		open: make(map[*Future]struct{}), empty: make(chan struct{}),
	}
	p.gather = time.AfterFunc(time.Hour, p.handOverGathered)
	p.gather.Stop()
	return p
}

func (p *proposals) propose(entry []byte) *Future { return p.add(entry, false) }

// add accepts an entry and returns its future. A shared entry waits for others: see Raft.ProposeShared. Any other entry
// is handed to raft at once, together with the shared entries that wait, unless mustAwaitCommit holds it back.
func (p *proposals) add(entry []byte, shared bool) *Future {
	f := &Future{done: make(chan struct{})}
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		return failed(ErrShutdown)
	}
	if p.suspended.Load() {
		p.mu.Unlock()
		return failed(classify(raft.ErrLeadershipTransferInProgress))
	}
	p.open[f] = struct{}{}
	p.mu.Unlock()

	p.order.Lock()
	defer p.order.Unlock()
	p.gathered = append(p.gathered, proposal{f, entry, time.Now()})
	if !shared {
		p.handOver()
	} else if len(p.gathered) == 1 {
		p.gather.Reset(gatherFor)
	}
	return f
}

// handOver gives raft the gathered entries, or tries again soon if they have to wait. The caller holds p.order.
func (p *proposals) handOver() {
	if p.mustAwaitCommit() {
		p.gather.Reset(gatherFor)
		return
	}
	p.gather.Stop()
	for _, next := range p.gathered {
		p.unanswered.Add(1)
		h := handed{future: next.future, at: next.at}
		h.apply = p.raft.ApplyLog(raft.Log{Data: next.entry}, 0)
		select {
		case p.inRaft <- h:
		case <-p.stop:
			p.finish(next.future, 0, nil, Unknown(ErrShutdown))
		}
	}
	clear(p.gathered)
	p.gathered = p.gathered[:0]
}

// idle reports whether every proposal has its outcome.
func (p *proposals) idle() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.open) == 0
}

func (p *proposals) start() { p.wg.Go(p.wait) }

// wait completes futures in the order in which raft got the entries. Raft answers in that order, too: by index, or all
// at once when it loses the leadership.
func (p *proposals) wait() {
	for {
		select {
		case h := <-p.inRaft:
			endWith(h.apply, p.stop)
			err := classify(h.apply.Error())
			p.unanswered.Add(-1)
			p.metrics.Proposed(time.Since(h.at), err)
			if err != nil {
				p.finish(h.future, 0, nil, err)
				continue
			}
			p.finish(h.future, h.apply.Index(), h.apply.Response(), nil)
		case <-p.stop:
			return
		}
	}
}

// endWith makes a future's Error method return when stop is closed. That is needed because raft never answers for an
// entry that is still in one of its queues when it stops. Raft's futures have an exported field for such a channel, but
// their type isn't exported, so the field is set by reflection.
func endWith(f raft.Future, stop chan struct{}) {
	v := reflect.ValueOf(f)
	if v.Kind() != reflect.Pointer { // the future has failed already
		return
	}
	if field := v.Elem().FieldByName("ShutdownCh"); field.CanSet() {
		field.Set(reflect.ValueOf(stop))
	}
}

// finish gives a proposal its outcome.
func (p *proposals) finish(f *Future, index uint64, res any, err error) {
	f.complete(index, res, err)
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.open, f)
	if p.closed && len(p.open) == 0 {
		p.closeEmpty()
	}
}

func (p *proposals) closeEmpty() {
	select {
	case <-p.empty:
	default:
		close(p.empty)
	}
}

// drain rejects new proposals and waits for those in flight.
func (p *proposals) drain(limit time.Duration) {
	p.mu.Lock()
	p.closed = true
	if len(p.open) == 0 {
		p.closeEmpty()
	}
	p.mu.Unlock()
	p.awaitEmpty(limit)
}

// awaitEmpty waits, after drain has begun, until every proposal has its outcome or the limit has passed.
func (p *proposals) awaitEmpty(limit time.Duration) {
	select {
	case <-p.empty:
	case <-time.After(limit):
	}
}

// awaitApplied waits until applied reports that all committed entries have reached the state machine. Raft drops the
// entries still queued when it stops.
func (p *proposals) awaitApplied(applied func() bool) {
	limit := time.After(abandonTimeout)
	for !applied() {
		select {
		case <-p.empty:
			return
		case <-time.After(waitPoll):
		case <-limit:
			return
		}
	}
}

// abandonTimeout bounds the wait for a future that raft may never answer.
const abandonTimeout = time.Second

// lastAnswersWait is how long raft's last answers may take to reach their futures after raft has stopped.
const lastAnswersWait = 50 * time.Millisecond

// abandon fails the proposals that raft left pending when it stopped.
func (p *proposals) abandon() {
	p.awaitEmpty(lastAnswersWait)
	close(p.stop)
	p.mu.Lock()
	left := slices.Collect(maps.Keys(p.open))
	p.mu.Unlock()
	waitAtMost(&p.wg, abandonTimeout)
	for _, f := range left {
		p.finish(f, 0, nil, Unknown(ErrShutdown))
	}
}
