package why

import (
	"strconv"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/story"
)

// What verdicts look for in an error.
const (
	panicMark   = "panic: "
	timeoutMark = "did not return in time"
)

// hideText removes what may quote a user, before any sentence is made of it. The errors of requests are botnode's own.
func (f *facts) hideText() {
	f.Text = ""
	for _, r := range f.runs {
		r.Err = hiddenError(r.Err, r.Requests)
	}
	if f.dead != nil {
		f.dead = &fsm.DeadLetter{Entry: f.dead.Entry, Err: hiddenError(f.dead.Err, nil)}
	}
}

// hiddenError keeps only the marks of an error that decide a verdict's cause, so that all tokens get the same cause.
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
