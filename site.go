package botnode

import (
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/stack"
	"github.com/botnode/botnode/shard"
)

var _ shard.Locator = (*runtime)(nil)

// Site implements shard.Locator: it returns where in the program the function for an entry was registered.
func (rt *runtime) Site(e *fsm.Entry, handler string) stack.Stack {
	if handler == InteractionsHandler && rt.bot.router != nil {
		if r, found := rt.bot.router.Find(e.Raw); found {
			return r.Do.site
		}
	} else if h := rt.bot.handlers[handler]; h != nil {
		return h.site
	}
	return nil
}
