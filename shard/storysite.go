package shard

import (
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/stack"
	"github.com/botnode/botnode/internal/story"
)

// Locator is implemented by Handlers that know where their code is.
type Locator interface {
	// Site returns where the program has registered the function that a handler runs for an entry. That stands for
	// the place of its errors, which in Go have no stack.
	Site(e *fsm.Entry, handler string) stack.Stack
}

// locate tells the list of errors where a run has gone wrong, if it has.
func (m *Manager) locate(e *fsm.Entry, run *story.Run) {
	if run.Err == "" && run.RefusedAt == nil {
		return
	}
	run.Command = m.command(e, run.Handler)
	if b := m.bots[e.Bot]; b != nil && run.Stack == nil {
		if l, ok := b.Handlers.(Locator); ok {
			run.Stack = l.Site(e, run.Handler)
		}
	}
}
