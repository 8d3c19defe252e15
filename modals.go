package botnode

import (
	"context"
	"time"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
)

// A modal can't follow a deferral, and only a run shows whether a handler opens one. So the state remembers which
// commands and components have done so, as it does for a worker, and botnode defers those only as a last resort.

// recordModalTimeout bounds the wait of recordModal, which holds up the run's commit.
const recordModalTimeout = time.Second

// hasOpenedModal reports whether the command or component of the event's interaction has ever answered with a modal.
func (c *Context) hasOpenedModal() (hasOpened bool) {
	command := deferral.Parse(c.entry.Raw).Command
	c.rt.readBot(func(b *fsm.Bot) { hasOpened = b.History(command)&deferral.OpenedModal != 0 })
	return hasOpened
}

// recordModal has the state remember that the run has answered with a modal, or has tried to after a deferral.
func (c *Context) recordModal() {
	if c.handler != InteractionsHandler || c.api.Answer() != dgo.InteractionResponseTypeModal {
		return
	}
	n := c.rt.node.Load()
	if c.hasOpenedModal() {
		return
	}
	ctx, cancel := context.WithTimeout(c, recordModalTimeout)
	defer cancel()
	command := deferral.Parse(c.entry.Raw).Command
	record := &fsm.AddHistory{Bot: c.rt.name, Command: command, History: deferral.OpenedModal}
	_, _ = n.Command(ctx, record) // if that fails, the command's next use repeats it
}
