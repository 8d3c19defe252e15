package drafts

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/botnode/botnode/fsm"
)

// keyQueue holds the transactions that use a key, in commit order.
type keyQueue struct {
	version uint64 // version of base, the committed item
	base    item
	items   []queueItem
}

type queueItem struct {
	txn   *Txn
	after item // what the key holds once txn is committed
}

// sort orders a queue's transactions by rank.
func (q *keyQueue) sort() {
	slices.SortStableFunc(q.items, func(a, b queueItem) int { return cmp.Compare(a.txn.rank(), b.txn.rank()) })
}

// before returns what the key holds before the i-th transaction of the queue commits.
func (q *keyQueue) before(i int) item {
	if i == 0 {
		return q.base
	}
	return q.items[i-1].after
}

func (q *keyQueue) index(t *Txn) int {
	return slices.IndexFunc(q.items, func(s queueItem) bool { return s.txn == t })
}

// committed returns what a key holds in the state.
func (d *Drafts) committed(key string) (it item, version uint64) {
	d.state(func(b *fsm.Bot) { it, version = itemOf(b, key) })
	return it, version
}

// sync reconciles a key's queue with the state, and evicts handlers that have blocked the queue for too long.
func (d *Drafts) sync(key string) {
	d.dropAppliedDeletes(key)
	for q := d.queues[key]; q != nil; q = d.queues[key] {
		first := q.items[0].txn
		if first.running && d.now().Sub(first.since) > first.blockLimit() {
			d.drop(first)
			continue
		}
		if _, version := d.committed(key); version != q.version {
			d.refresh(key)
		}
		return
	}
}

// tail returns what a key will hold once all transactions in its queue are committed.
func (d *Drafts) tail(key string) item {
	if q := d.queues[key]; q != nil {
		return q.items[len(q.items)-1].after
	}
	if slices.ContainsFunc(d.rangeTxns, func(t *Txn) bool { return t.deletesPrefixOf(key) }) {
		return item{}
	}
	it, _ := d.committed(key)
	return it
}

// refresh replays the keys' queues from the committed state, and evicts transactions whose reads are stale.
func (d *Drafts) refresh(keys ...string) {
	for len(keys) > 0 {
		q := d.queues[keys[0]]
		if q != nil {
			for _, t := range d.replay(q, keys[0]) {
				keys = append(keys, d.remove(t)...)
			}
		}
		keys = keys[1:]
	}
}

// refreshAll refreshes all queues of a transaction, if it is queued.
func (d *Drafts) refreshAll(t *Txn) {
	if t.queued {
		d.refresh(slices.Sorted(maps.Keys(t.queues))...)
	}
}

// replay recomputes a key's value after each transaction of its queue. It returns the transactions that must leave the
// queue.
func (d *Drafts) replay(q *keyQueue, key string) (out []*Txn) {
	d.state(func(b *fsm.Bot) {
		q.base, q.version = itemOf(b, key)
		holds := q.base
		for i := range q.items {
			t := q.items[i].txn
			was, depends := t.readOf(key)
			if t.committing && t.applied(b) { // the state already includes t
				out = append(out, t)
				continue
			}
			if depends && !d.same(was, holds) { // t has read a stale value
				out = append(out, t)
				continue
			}
			holds = t.effect(key, holds)
			q.items[i].after = holds
		}
	})
	return out
}

// same reports whether a handler would get the same answer from the item current as it got from was.
func (d *Drafts) same(was observed, current item) bool {
	if was.exists == current.exists && was.expires == current.expires && bytes.Equal(was.value, current.value) {
		return true
	}
	live := current.live(d.wall())
	if live != was.live {
		return false
	}
	return !live || bytes.Equal(was.value, current.value)
}
