// Package drafts lets a node's handlers use the keys of a bot's store concurrently. Each run of a handler is an
// optimistic transaction ([Txn]). A draft is what such a transaction has read and written, but not yet committed.
//
// The package runs the handlers, keeps their drafts, and predicts the order of the commits. For that, each key has a
// queue of the transactions that use it. A transaction is "queued" while it has a place in the predicted order. The
// prediction decides nothing: the Raft log checks each commit, and a wrong prediction only costs a rerun of a handler.
// docs/design/store.md gives the reasons.
package drafts

import (
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/fsm"
)

// blockLimit is how long a running handler may hold up the commits of the handlers behind it.
const blockLimit = 5 * time.Second

// Drafts are the uncommitted reads and writes of this node's handlers in a bot's store, in their planned commit order.
// Each handler reads what the handlers before it wrote, so any number of handlers can increment one key while their
// requests to Discord are in flight.
//
// The order is only a forecast: the log knows nothing of drafts, and checks each commit by the versions that it read. A
// transaction whose reads prove stale leaves the order, along with all transactions that have read its writes.
type Drafts struct {
	state      func(f func(*fsm.Bot)) // calls f with the state of this node
	changed    func() <-chan struct{} // closed at the next change of the state
	generation func() uint64          // the state's generation, which each restore changes
	now        func() time.Time
	wall       func() time.Time // the clock by which keys expire
	blockLimit time.Duration    // blockLimit, except in tests

	mu      sync.Mutex // guards what follows, and every Txn
	current uint64     // the generation that all queued transactions belong to
	last    uint64     // the last position.seq assigned
	queues  map[string]*keyQueue
	index   keySet              // the keys of queues
	locks   map[string]*keyLock // locks in use
	ended   []*Txn              // committed, and perhaps not applied here yet
	reruns  reruns
	turns   map[string]*recomputeTurns // by key, while a transaction has a turn
	// rangeTxns are the transactions that have read a range or deleted a prefix. When a queue is created for a key in
	// that range or under that prefix, they join it.
	rangeTxns []*Txn
	// claimWaits has the claims of other nodes for which a transaction has waited.
	claimWaits map[fsm.KeyClaim]*claimWait
}

// Node is what the drafts read of their node.
type Node struct {
	// State shows the bot's state on the node.
	State func(f func(*fsm.Bot))
	// Changed returns a channel that is closed at the state's next change.
	Changed func() <-chan struct{}
	// Generation returns the state's generation, which each restore changes.
	Generation func() uint64
	// Wall is the clock by which keys expire.
	Wall func() time.Time
}

// New returns the drafts of a node.
func New(n Node) *Drafts {
	return &Drafts{
		state: n.State, changed: n.Changed, generation: n.Generation,
		now: time.Now, wall: n.Wall, blockLimit: blockLimit,
		queues: make(map[string]*keyQueue), index: newKeySet(), locks: make(map[string]*keyLock), reruns: newReruns(),
		turns: make(map[string]*recomputeTurns),
	}
}

// enqueue puts a transaction behind all others, if its reads are still valid there.
func (d *Drafts) enqueue(t *Txn) bool {
	if t.generation != d.current {
		return false // its handler hasn't noticed yet that a restore has ended its run
	}
	keys := t.keys()
	for _, key := range keys {
		d.sync(key)
	}
	for _, key := range keys {
		if was, depends := t.readOf(key); depends && !d.same(was, d.tail(key)) {
			return false
		}
	}
	if !d.rangesValid(t) {
		return false
	}
	d.last++
	t.position = position{
		queued: true, seq: d.last, since: d.now(), left: make(chan struct{}), queues: make(map[string]struct{}),
	}
	for _, key := range keys {
		d.join(t, key)
	}
	d.joinRanges(t)
	return true
}

// join puts a queued transaction into a key's queue.
func (d *Drafts) join(t *Txn, key string) {
	q := d.queues[key]
	if q == nil && t.queued {
		q = d.newKeyQueue(key)
	}
	if _, in := t.queues[key]; in || !t.queued {
		return
	}
	t.queues[key] = struct{}{}
	passed := d.overtaken(t, q)
	q.items = append(q.items, queueItem{txn: t})
	if passed {
		q.sort()
		d.refresh(key)
		return
	}
	i := len(q.items) - 1
	q.items[i].after = t.effect(key, q.before(i))
}

// newKeyQueue creates a key's queue, starting with the transactions whose ranges cover the key.
func (d *Drafts) newKeyQueue(key string) *keyQueue {
	q := new(keyQueue)
	q.base, q.version = d.committed(key)
	for _, t := range d.rangeTxns {
		if t.rangeReadOf(key) != nil || t.deletesPrefixOf(key) {
			t.queues[key] = struct{}{}
			q.items = append(q.items, queueItem{txn: t})
		}
	}
	q.sort()
	for i := range q.items {
		q.items[i].after = q.items[i].txn.effect(key, q.before(i))
	}
	d.queues[key] = q
	d.index.Insert(key)
	return q
}

// overtaken reports whether a queue has transactions that come after t in the commit order.
func (d *Drafts) overtaken(t *Txn, q *keyQueue) bool {
	return t.seq < d.last && slices.ContainsFunc(q.items, func(s queueItem) bool { return s.txn.rank() > t.seq })
}

// access prepares a key's queue for a transaction that is about to use the key. The transaction goes to the end of the
// queue, unless other transactions depend on it.
func (d *Drafts) access(t *Txn, key string) {
	d.sync(key)
	if !d.ensureQueued(t) {
		return
	}
	if q := d.queues[key]; q != nil && d.overtaken(t, q) && !d.moveToBack(t) {
		return
	}
	d.join(t, key)
}

// ensureQueued reports whether a transaction is queued. A transaction is normally enqueued by its first request to
// Discord. If it hadn't used the store by then, it is enqueued now, because a conflict can no longer be resolved by a
// cheap rerun without requests.
func (d *Drafts) ensureQueued(t *Txn) bool {
	if t.queued {
		return true
	}
	firstUseAfterRequest := t.running && t.sent && t.empty()
	return firstUseAfterRequest && d.enqueue(t)
}

// moveToBack moves a transaction behind all others, unless some of them depend on it. It reports whether the
// transaction is queued afterwards.
func (d *Drafts) moveToBack(t *Txn) bool {
	if !t.queued || t.seq == d.last || d.hasDependents(t) {
		return t.queued
	}
	since := t.since
	d.drop(t)
	if !d.enqueue(t) {
		return false
	}
	t.since = since
	return true
}

// observe returns an item as a handler sees it now.
func (d *Drafts) observe(it item) observed { return observed{item: it, live: it.live(d.wall())} }

// peek is like baseItem, but doesn't add the transaction to the key's queue unless its position requires that.
func (d *Drafts) peek(t *Txn, key string) item {
	d.sync(key)
	q := d.queues[key]
	if q == nil || !d.ensureQueued(t) {
		return d.tail(key)
	}
	if inQueue := q.index(t) >= 0; inQueue {
		return d.baseItem(t, key)
	}
	if d.overtaken(t, q) && d.hasDependents(t) { // t can't move to the back, so the tail isn't what it would read
		return d.baseItem(t, key)
	}
	return d.tail(key)
}

// baseItem returns what a key holds for a transaction, without its own writes.
func (d *Drafts) baseItem(t *Txn, key string) item {
	d.access(t, key)
	if q := d.queues[key]; t.queued && q != nil {
		return q.before(q.index(t))
	}
	return d.tail(key)
}

// propagate passes a transaction's write on to the transactions behind it.
func (d *Drafts) propagate(t *Txn, key string) {
	if !t.queued {
		return
	}
	q := d.queues[key]
	if i := len(q.items) - 1; q.items[i].txn == t {
		q.items[i].after = t.effect(key, q.before(i))
		return
	}
	d.refresh(key)
}

// readByLater reports whether a transaction behind t has read a key.
func (d *Drafts) readByLater(t *Txn, key string) bool {
	if !t.queued {
		return false
	}
	q := d.queues[key]
	return slices.ContainsFunc(q.items[q.index(t)+1:], func(s queueItem) bool {
		_, saw := s.txn.readOf(key)
		return saw
	})
}

// hasDependents reports whether t has to commit before some other transaction.
func (d *Drafts) hasDependents(t *Txn) bool {
	for key := range t.queues {
		q := d.queues[key]
		for _, s := range q.items[q.index(t)+1:] {
			if conflicting(t, s.txn, key) {
				return true
			}
		}
	}
	return false
}

// drop takes a transaction out of the order, along with the transactions that have read its writes.
func (d *Drafts) drop(t *Txn) { d.refresh(d.remove(t)...) }

// remove takes a transaction out of its queues, and returns the keys whose queues need a refresh.
func (d *Drafts) remove(t *Txn) (keys []string) {
	if !t.queued {
		return nil
	}
	t.queued = false
	t.after = nil // or the newest link would keep its whole chain in memory
	close(t.left)
	d.rangeTxns = slices.DeleteFunc(d.rangeTxns, func(other *Txn) bool { return other == t })
	for key := range t.queues {
		q := d.queues[key]
		i := q.index(t)
		q.items = slices.Delete(q.items, i, i+1)
		if len(q.items) == 0 {
			delete(d.queues, key)
			d.index.Delete(key)
		} else if _, wrote := t.written(key); wrote {
			keys = append(keys, key)
		}
	}
	return keys
}
