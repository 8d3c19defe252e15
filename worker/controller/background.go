package controller

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/worker/link"
)

// A background error is one that no event has caused: it has occurred at the program's start, or in a timer, a loop, a
// task or a thread. It goes to the list of errors, and to no story.

// refusalWait is how long a refused request that no event has caused waits for the error that it leads to, so that
// the two count once.
const refusalWait = link.SurvivalMS*time.Millisecond + time.Second

// noteBackground takes a link.OpBackground.
func (r *runs) noteBackground(m *link.Message) {
	if r.refusedRequest.Load() { // the node refuses the requests of a copy that stops
		return
	}
	text := r.errorText(m.Why)
	frames, _ := parseStack(m.Stack)
	run := story.Run{End: story.Late, Caught: []story.CaughtError{{At: time.Now(), Text: text, Stack: frames}}}
	if m.What != "" {
		run = story.Run{End: story.Failed, Died: r.errorText(m.What), Err: text, Stack: frames}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.survived.add(text, frames, time.Now())
	run.Requests = r.takeRefusal(func(q *story.Request) bool { return strings.Contains(text, strconv.Itoa(q.Code)) })
	r.addToErrorList(story.Event{}, run)
}

// noteBackgroundRequest gives the list of errors a request that no event has caused.
func (r *runs) noteBackgroundRequest(sent story.Request) {
	list := func(requests []story.Request) {
		r.addToErrorList(story.Event{}, story.Run{End: story.Late, Requests: requests})
	}
	if sent.Code == 0 || sent.Status == http.StatusTooManyRequests { // no error will quote it
		list([]story.Request{sent})
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.refusals = append(r.refusals, &sent)
	time.AfterFunc(refusalWait, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if left := r.takeRefusal(func(q *story.Request) bool { return q == &sent }); left != nil {
			list(left)
		}
	})
}

// takeRefusal removes the oldest waiting refusal that matches, and returns it as a list; nil if none does. r.mu is
// held.
func (r *runs) takeRefusal(matches func(*story.Request) bool) []story.Request {
	i := slices.IndexFunc(r.refusals, matches)
	if i < 0 {
		return nil
	}
	taken := *r.refusals[i]
	r.refusals = slices.Delete(r.refusals, i, i+1)
	return []story.Request{taken}
}
