package status

import (
	"slices"

	"github.com/botnode/botnode/admin/api"
)

// failingRelease reports new code in which a command fails that has worked before.
func (f *finder) failingRelease(b *api.Bot) {
	t, isFailing := f.FailedTrials[b.Name]
	// The state doesn't know of the rollback of a bot in Go.
	runsBuild := func(n api.Node) bool { return n.Alive && n.Version == t.Build }
	if !isFailing || (b.Worker == nil && !slices.ContainsFunc(f.Status.Nodes, runsBuild)) {
		return
	}
	hint := "see `botnode errors " + t.Failure.ID + "`; if the code is the cause, and no service that the bot needs, " +
		"run `botnode rollback`"
	f.add("release_failing", hint, "%s of bot %s fails for its users: %s", t.Code(), b.Name, t.Failure.Evidence)
}
