package drafts

import (
	"maps"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
)

// position is a transaction's position in the planned commit order.
type position struct {
	queued     bool
	committing bool // its commit is in flight
	committed  bool
	isAwaited  bool // see markAwaited
	seq        uint64
	since      time.Time
	left       chan struct{}       // closed when the transaction leaves, or is committed
	queues     map[string]struct{} // the keys whose queues it is in
	awaits     *predecessor        // what its commit has last had to wait for, or nil

	// retries is the entry's count of retries at the start of the commit. When an operator retries a dead letter, the
	// handler becomes pending again for the same entry, and only this count shows the difference.
	retries uint32
	chainState
}

// rank is the sort key of queues. A committing transaction can no longer wait for others, so it comes first.
func (p *position) rank() uint64 {
	if p.committing {
		return 0
	}
	return p.seq
}

// runState is the state of one run of a handler.
type runState struct {
	entry      *fsm.Entry // the entry being handled
	handler    string
	running    bool // the handler hasn't returned
	sent       bool // a request to Discord has gone out
	stale      bool // the run must be repeated; its requests are rejected
	allowStale bool // after allowStaleAfter reruns, requests go out even if reads are stale
	yields     bool // before its first request, the run reruns itself instead of making others rerun

	allowed int // see AllowRequests
	begun   time.Time
	took    time.Duration // set when the handler returns
	wasted  time.Duration // the longest of the handler's discarded runs at this entry
}

// markCommitting records that the transaction's commit is about to be proposed.
func (t *Txn) markCommitting() {
	t.committing = true
	t.retries = t.entry.Retries
	t.d.state(func(b *fsm.Bot) {
		if e, pending := b.Entry(t.entry.Shard, t.entry.Pos); pending {
			t.retries = e.Retries
		}
	})
}

// applied reports whether this node's state includes the transaction's commit. That shows in one of two ways: the
// handler is finished with its entry, or an operator has retried the entry since.
func (t *Txn) applied(b *fsm.Bot) bool {
	e, pending := b.Entry(t.entry.Shard, t.entry.Pos)
	return !pending || !slices.Contains(e.Handlers, t.handler) || e.Retries != t.retries
}

// readOf reports whether the transaction's commit depends on a key, and returns the value that it read there.
func (t *Txn) readOf(key string) (was observed, depends bool) {
	was, depends = t.reads[key]
	if depends { // a plain read takes precedence over an update's read
		return was, true
	}
	was, depends = t.updateReads[key]
	if depends {
		return was, true
	}
	if s := t.rangeReadOf(key); s != nil {
		was, _ = s.find(key)
		return was, true
	}
	return observed{}, false
}

// keys returns the keys that the transaction has read or written, sorted.
func (t *Txn) keys() []string {
	all := make(map[string]struct{}, len(t.reads)+len(t.writes))
	for key := range t.reads {
		all[key] = struct{}{}
	}
	for key := range t.updateReads {
		all[key] = struct{}{}
	}
	for key := range t.writes {
		all[key] = struct{}{}
	}
	return slices.Sorted(maps.Keys(all))
}

// conflicting reports whether it matters which of two transactions commits first.
func conflicting(a, b *Txn, key string) bool {
	writeA, aWrote := a.written(key)
	writeB, bWrote := b.written(key)
	_, aRead := a.readOf(key)
	_, bRead := b.readOf(key)
	bothOnlyAdd := writeA.Add != 0 && writeB.Add != 0 && !aRead && !bRead
	if bothOnlyAdd {
		return false
	}
	if aWrote {
		return bWrote || bRead
	}
	return aRead && bWrote
}

// readsValid reports whether the handler's reads, including those of ranges, would still be valid if the transaction
// were enqueued now. It ignores what updates have read.
func (t *Txn) readsValid() bool {
	for key, was := range t.reads {
		t.d.sync(key)
		if !t.d.same(was, t.d.tail(key)) {
			return false
		}
	}
	return t.d.rangesValid(t)
}

// usedKeys is keys for callers that don't hold the drafts' mutex. A goroutine that the handler left behind may still be
// in an update.
func (t *Txn) usedKeys() []string {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	return t.keys()
}

// empty reports whether the transaction has nothing to commit but its acknowledgement.
func (t *Txn) empty() bool {
	return len(t.reads)+len(t.updateReads)+len(t.ranges)+len(t.writes)+len(t.deletedPrefixes) == 0
}

// Txn is the transaction of one run of a handler: what it has read from the store, and the writes to commit. It is not
// safe for concurrent use.
type Txn struct {
	// OnCommit, if set before the handler runs, is called when an outcome with reads or writes has committed.
	OnCommit func()
	// OnRerun, if set before the handler runs, is called when the run is discarded because a key has changed.
	OnRerun func(key string, took time.Duration)
	// OnWait, if set before the handler runs, is called on a new goroutine when the run has waited long for another
	// transaction.
	OnWait func(Wait)

	d          *Drafts
	generation uint64 // the state's generation when the run began
	runState
	position

	reads        map[string]observed // what the commit depends on
	ranges       []*rangeRead
	rev          uint64              // the store's revision at the first range read
	log          []writeOp           // the handler's writes, in order
	locks        map[string]*keyLock // the locks that it holds
	lockTimedOut bool                // after a timeout, it waits for no other lock
	turn         turn
	claimState
	writeSet
}

// writeSet is the net effect of a handler's writes.
type writeSet struct {
	writes      map[string]fsm.KVChange
	order       []string            // keys in the order of their first write
	updateReads map[string]observed // the values that updates were computed from
	// deletedPrefixes are committed first, and writes after them. So writes holds only what is true after the
	// deletions.
	deletedPrefixes []string
}

func newTxn(d *Drafts, r runState) *Txn {
	r.running = true
	r.begun = d.now()
	d.mu.Lock()
	defer d.mu.Unlock()
	return &Txn{d: d, generation: d.forgetRestored(), runState: r}
}

// put sets a key of a map, and makes the map on first use. That saves allocations: most handlers never use the store.
func put[K comparable, V any](m *map[K]V, key K, v V) {
	if *m == nil {
		*m = make(map[K]V)
	}
	(*m)[key] = v
}
