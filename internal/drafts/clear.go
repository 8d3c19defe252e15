package drafts

import (
	"slices"

	"github.com/botnode/botnode/fsm"
)

// clears reports whether the handler has deleted a prefix of a key.
func (v *view) clears(key string) bool {
	return slices.ContainsFunc(v.cleared, func(prefix string) bool { return fsm.PrefixDeletes(prefix, key) })
}

// written returns the net effect of the handler's writes on a key, if they have one.
func (v *view) written(key string) (fsm.KVChange, bool) {
	w, written := v.writes[key]
	if !written && v.clears(key) {
		return fsm.KVChange{Key: key, Delete: true}, true
	}
	return w, written
}

// clear deletes a prefix in the view, and passes that on to the turns behind. It reads nothing.
func (t *Turn) clear(prefix string) {
	if t.d.open(t) {
		t.d.forward(t)
	}
	t.cleared = append(t.cleared, prefix)
	for key := range t.writes {
		if fsm.PrefixDeletes(prefix, key) {
			t.writes[key] = fsm.KVChange{Key: key, Delete: true}
		}
	}
	t.d.listing(t)
	t.d.refreshAll(t)
}

// share reports whether a key that t lists has a line, and creates one if another turn has deleted the key's prefix.
// Otherwise a list and a deletion wouldn't see each other, since neither names its keys.
func (d *Drafts) share(t *Turn, key string) bool {
	d.dropCleared(key)
	if d.lines[key] == nil && slices.ContainsFunc(d.listers, func(o *Turn) bool { return o != t && o.clears(key) }) {
		d.begin(key)
	}
	return d.lines[key] != nil
}

// shareListed is share for all keys that t has listed.
func (d *Drafts) shareListed(t *Turn) {
	if !slices.ContainsFunc(d.listers, func(o *Turn) bool { return len(o.cleared) > 0 }) {
		return
	}
	for _, s := range t.ranges {
		for key := range s.shown {
			d.share(t, key)
		}
	}
}

// dropCleared removes the turns that have deleted a prefix of a key, once this node has applied that. They would hide
// what has been written since.
func (d *Drafts) dropCleared(key string) {
	var applied []*Turn
	for _, t := range d.listers {
		if t.sealed && t.clears(key) {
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
