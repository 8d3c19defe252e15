package replica

import (
	"context"

	"github.com/botnode/botnode/fsm"
)

// BotsHeld returns why the cluster's bots are held, or "" if they may run.
func (r *Replica) BotsHeld() (why string) {
	r.View(func(s *fsm.State) { why = s.BotsHeld })
	return why
}

// Released reports whether the bots are known not to be held. Before the log's first entry, which may hold them, they
// aren't.
func (r *Replica) Released() (released bool) {
	r.View(func(s *fsm.State) { released = s.ClusterID != "" && s.BotsHeld == "" })
	return released
}

// WhileReleased calls f whenever the bots may run, with a context that ends when they are held. It
// returns when ctx has ended.
func (r *Replica) WhileReleased(ctx context.Context, f func(context.Context)) {
	for r.AwaitTopology(ctx, func(s *fsm.State) bool { return s.BotsHeld == "" }) == nil && ctx.Err() == nil {
		released, cancel := context.WithCancel(ctx)
		done := make(chan struct{})
		go func() {
			defer close(done)
			f(released)
		}()
		_ = r.AwaitTopology(ctx, func(s *fsm.State) bool { return s.BotsHeld != "" }) // or ctx has ended
		cancel()
		<-done
	}
}
