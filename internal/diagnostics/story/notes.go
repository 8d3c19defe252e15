package story

import (
	"maps"
	"sync"

	"github.com/botnode/botnode/internal/diagnostics/stack"
)

// Notes collects the facts about a handler's run that only the code around the author's function knows, such as the
// run's requests, or that a check has rejected the user. When the run is recorded, CopyTo adds them to its Run.
//
// The zero value is empty. Notes is safe for concurrent use, and its own methods accept a nil receiver.
type Notes struct {
	Requests Requests

	mu    sync.Mutex // guards noted
	noted *noted     // nil for most runs
}

type noted struct {
	skipped  Reason
	rejected bool
	text     string // of the rejection
	errorID  string
	timers   []Timer

	panicked  stack.Stack
	refusedAt map[int]stack.Stack
}

func (n *Notes) change(f func(*noted)) {
	if n == nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.noted == nil {
		n.noted = new(noted)
	}
	f(n.noted)
}

// Skip notes that the author's function wasn't called.
func (n *Notes) Skip(why Reason) { n.change(func(d *noted) { d.skipped = why }) }

// Reject notes that the user's request was turned down, and the text that the user was shown.
func (n *Notes) Reject(text string) {
	n.change(func(d *noted) {
		d.rejected = true
		d.text = text
	})
}

// Restart takes a rejection back, since the handler begins again.
func (n *Notes) Restart() { n.change(func(d *noted) { d.rejected = false }) }

// SetErrorID notes the id under which the user hears of the run's failure.
func (n *Notes) SetErrorID(id string) { n.change(func(d *noted) { d.errorID = id }) }

// AddTimer notes a timer that the run has stored separately, and not in the run's own commit.
func (n *Notes) AddTimer(t Timer) { n.change(func(d *noted) { d.timers = append(d.timers, t) }) }

// Panicked notes the stack of the caller's panic.
func (n *Notes) Panicked() { n.change(func(d *noted) { d.panicked = stack.Here() }) }

// Refused notes that Discord has refused a request with an HTTP status. It records the caller's stack, which shows
// where the program made the request.
func (n *Notes) Refused(status int) {
	n.change(func(d *noted) {
		if d.refusedAt == nil {
			d.refusedAt = make(map[int]stack.Stack)
		}
		d.refusedAt[status] = stack.Program()
	})
}

// CopyTo completes a run whose End is set. It returns why the author's function wasn't called, or "".
func (n *Notes) CopyTo(run *Run) (skipped Reason) {
	if waits := n.Requests.CopyTo(run); waits != "" && run.End == Running {
		run.WaitsFor = waits
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	d := n.noted
	if d == nil {
		return ""
	}
	if d.rejected && run.End == Done {
		run.End = Rejected
		run.Err = d.text
	}
	run.ErrorID = d.errorID
	run.Timers = append(run.Timers, d.timers...)
	run.Stack = d.panicked
	run.RefusedAt = maps.Clone(d.refusedAt)
	return d.skipped
}
