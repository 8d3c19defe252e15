package botnode

import (
	"sync"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/origin"
	"github.com/botnode/botnode/node/status"
)

// interactionRuns are the runs in progress whose events are interactions. The status asks for those that hang.
type interactionRuns struct {
	mu  sync.Mutex // guards all
	all map[*Context]*handler
}

func (r *interactionRuns) add(c *Context, h *handler) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.all == nil {
		r.all = make(map[*Context]*handler)
	}
	r.all[c] = h
}

func (r *interactionRuns) remove(c *Context) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.all, c)
}

// waiting returns the runs whose users wait for a deferred answer.
func (r *interactionRuns) waiting() (runs []*Context) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for c, h := range r.all {
		if c.userWaits(h) {
			runs = append(runs, c)
		}
	}
	return runs
}

// userWaits reports whether the run's interaction has a deferral, and no answer. Any goroutine may call it.
func (c *Context) userWaits(h *handler) bool {
	if c.Err() != nil {
		return false // the run has timed out, or is another node's
	}
	if !c.api.Answered() {
		return c.getsDeferral(h, 0)
	}
	return c.api.HasOnlyDeferred() && !c.reply.edited.Load()
}

// countWaitingUsers tells the status of the deferred interactions that the bot's handlers haven't answered.
func (rt *runtime) countWaitingUsers(waiting status.Waiting) {
	for _, c := range rt.interactionRuns.waiting() {
		cause := origin.Of(discord.EventInteractionCreate, c.entry.Raw)
		if pattern := rt.Command(c.entry, c.handler); pattern != "" && cause.Kind != origin.Command {
			waiting.AddNamed(rt.name, pattern, c.Age())
		} else {
			waiting.Add(rt.name, cause.Kind, cause.Name, c.Age())
		}
	}
}
