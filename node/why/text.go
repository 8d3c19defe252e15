package why

import (
	"slices"
	"strconv"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
)

// The marks that verdicts look for in the text of an error. A stored dead letter, and the record of a last attempt,
// have no field for these causes.
const (
	panicMark   = "panic: "
	timeoutMark = "did not return in time"
)

// hideText removes the texts that may quote a user, before any sentence is made of them. The errors of requests stay,
// since botnode itself has written them.
func (f *facts) hideText() {
	f.Text = ""
	var requests []story.Request // a late error may quote the request of another record
	for _, r := range f.runs {
		requests = append(requests, r.Requests...)
	}
	for _, r := range f.runs {
		r.Err = hiddenError(r.Err, r.Requests)
		r.Caught = slices.Clone(r.Caught)
		for i := range r.Caught {
			r.Caught[i].Text = hiddenError(r.Caught[i].Text, requests)
		}
	}
	if f.dead != nil {
		f.dead = &fsm.DeadLetter{Entry: f.dead.Entry, Err: hiddenError(f.dead.Err, nil)}
	}
}

// hiddenError replaces an error by the marks in it that decide a verdict's cause. So a caller whose admin token may not
// see texts gets the same cause as any other.
func hiddenError(err string, requests []story.Request) string {
	if err == "" {
		return ""
	}
	var kept []string
	for _, q := range requests {
		if code := strconv.Itoa(q.Code); q.Code != 0 && strings.Contains(err, code) {
			kept = union(kept, []string{code})
		}
	}
	for _, mark := range []string{timeoutMark, panicMark} {
		if strings.Contains(err, mark) {
			kept = append(kept, strings.TrimSpace(mark))
		}
	}
	hidden := strings.Join(append(kept, api.HiddenText), " ")
	if strings.HasPrefix(err, fsm.RefusedMark) {
		return fsm.RefusedMark + hidden
	}
	return hidden
}
