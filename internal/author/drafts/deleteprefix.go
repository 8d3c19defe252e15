package drafts

import (
	"slices"

	"github.com/botnode/botnode/fsm"
)

// deletesPrefixOf reports whether the handler has deleted a prefix of a key.
func (v *writeSet) deletesPrefixOf(key string) bool {
	return slices.ContainsFunc(v.deletedPrefixes, func(prefix string) bool { return fsm.PrefixDeletes(prefix, key) })
}

// written returns the net effect of the handler's writes on a key, if they have one.
func (v *writeSet) written(key string) (fsm.KVChange, bool) {
	w, written := v.writes[key]
	if !written && v.deletesPrefixOf(key) {
		return fsm.KVChange{Key: key, Delete: true}, true
	}
	return w, written
}

// deletePrefix records the deletion of a prefix in the write set, and shows it to the transactions behind t. It reads
// nothing.
func (t *Txn) deletePrefix(prefix string) {
	if t.d.ensureQueued(t) {
		t.d.moveToBack(t)
	}
	t.deletedPrefixes = append(t.deletedPrefixes, prefix)
	for key := range t.writes {
		if fsm.PrefixDeletes(prefix, key) {
			t.writes[key] = fsm.KVChange{Key: key, Delete: true}
		}
	}
	t.d.joinRanges(t)
	t.d.refreshAll(t)
}

// trackKey is called for a key that t reads in a range, and reports whether the key has a queue. It creates a queue if
// another transaction has deleted the key's prefix. Without that queue the range read and the deletion wouldn't notice
// each other, since neither names its keys.
func (d *Drafts) trackKey(t *Txn, key string) bool {
	d.dropAppliedDeletes(key)
	deletes := func(o *Txn) bool { return o != t && o.deletesPrefixOf(key) }
	if d.queues[key] == nil && slices.ContainsFunc(d.rangeTxns, deletes) {
		d.newKeyQueue(key)
	}
	return d.queues[key] != nil
}

// trackListed calls trackKey for each key that t has read in a range.
func (d *Drafts) trackListed(t *Txn) {
	if !slices.ContainsFunc(d.rangeTxns, func(o *Txn) bool { return len(o.deletedPrefixes) > 0 }) {
		return
	}
	for _, s := range t.ranges {
		for _, shown := range s.shown {
			d.trackKey(t, shown.key)
		}
	}
}

// dropAppliedDeletes removes the transactions that have deleted a prefix of key, once this node has applied their
// commits. If they stayed, they would hide what has been written under the prefix since.
func (d *Drafts) dropAppliedDeletes(key string) {
	var applied []*Txn
	for _, t := range d.rangeTxns {
		if t.committing && t.deletesPrefixOf(key) {
			d.state(func(b *fsm.Bot) {
				if t.applied(b) {
					applied = append(applied, t)
				}
			})
		}
	}
	for _, t := range applied {
		d.drop(t)
	}
}
