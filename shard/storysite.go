package shard

import (
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/stack"
	"github.com/botnode/botnode/internal/diagnostics/story"
)

// Locator is implemented by Handlers that know where their code is.
type Locator interface {
	// Site returns where the program has registered the function that a handler runs for an entry. The site stands in
	// for the place of the function's errors, since errors in Go have no stack.
	Site(e *fsm.Entry, handler string) stack.Stack
}

// locate adds the command to the record of a run, and the place in the code if the run has gone wrong. The list of
// errors shows them, and judges a build by its commands.
func (m *Manager) locate(e *fsm.Entry, run *story.Run) {
	run.Command = m.command(e, run.Handler)
	if run.Err == "" && run.RefusedAt == nil {
		return
	}
	if b := m.bots[e.Bot]; b != nil && run.Stack == nil {
		if l, ok := b.Handlers.(Locator); ok {
			run.Stack = l.Site(e, run.Handler)
		}
	}
}
