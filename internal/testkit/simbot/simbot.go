// Package simbot starts botnodetest's clusters for tests on simtest's virtual clock.
package simbot

import (
	"testing"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/author/interactions"
)

// Start is botnodetest.Start without its allowances for a busy machine: Raft has production's timeouts, and an
// interaction has only its three seconds. Setting the simulator's AckWindow explicitly is what turns the allowances
// off.
func Start(t testing.TB, bot func() *botnode.Bot, opts ...botnodetest.Option) *botnodetest.Cluster {
	t.Helper()
	strict := botnodetest.Discord(func(o *sim.Options) { o.AckWindow = interactions.AnswerWindow })
	return botnodetest.Start(t, bot, append([]botnodetest.Option{strict}, opts...)...)
}
