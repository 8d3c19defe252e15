package replica

import (
	"context"

	"github.com/botnode/botnode/fsm"
)

// BotsHeld returns why the cluster's bots are held, or "" if they may run. Held bots don't run until `botnode unhold`.
func (r *Replica) BotsHeld() (why string) {
	r.View(func(s *fsm.State) { why = s.BotsHeld })
	return why
}

// Released reports whether the bots are known not to be held. It is false until the log's first entry is applied,
// because that entry may hold them.
func (r *Replica) Released() (released bool) {
	r.View(func(s *fsm.State) { released = s.ClusterID != "" && s.BotsHeld == "" })
	return released
}

// While calls f each time a condition begins to hold, with a context that ends when it holds no more. The condition may
// change only with the topology. While returns when ctx has ended.
func (r *Replica) While(ctx context.Context, holds func(*fsm.State) bool, f func(context.Context)) {
	for r.AwaitTopology(ctx, holds) == nil && ctx.Err() == nil {
		holding, cancel := context.WithCancel(ctx)
		done := make(chan struct{})
		go func() {
			defer close(done)
			f(holding)
		}()
		// An error means that ctx has ended.
		_ = r.AwaitTopology(ctx, func(s *fsm.State) bool { return !holds(s) })
		cancel()
		<-done
	}
}
