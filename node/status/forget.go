package status

import "github.com/botnode/botnode/admin/api"

// Errors may quote or name a user. So when an operator erases a user's data with `botnode forget`, the errors of all
// earlier happenings are dropped.

// withoutErrorUpTo returns a happening without the fields that may quote or name a user, if it happened at or before
// the Unix millisecond ms. With ms 0 it returns the happening unchanged.
func withoutErrorUpTo(h api.Happening, ms int64) api.Happening {
	if ms != 0 && h.AtMS <= ms {
		h.Error = ""
		h.Stack = ""
		h.Guild = ""
		h.Channel = ""
		h.User = ""
	}
	return h
}

// ForgetErrors drops the errors and stacks of the happenings up to a time, also of those that are logged late.
func (r *Recorder) ForgetErrors(ms int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.forgotten = ms
	for _, list := range [][]ringItem{r.warnings.list, r.seen.list} {
		for i, n := range list {
			list[i].Happening = withoutErrorUpTo(n.Happening, ms)
		}
	}
}

// ForgetErrors drops the errors and stacks of the happenings up to a time, also of those that a node reports later.
func (t *Timeline) ForgetErrors(ms int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.forgotten = ms
	for id, h := range t.all {
		t.all[id] = withoutErrorUpTo(h, ms)
	}
}
