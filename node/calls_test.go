package node_test

import (
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/testkit/logtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// TestGrowthTellsOfVoiceCalls: the operator hears beforehand that a call will end, and the log says when it does.
func TestGrowthTellsOfVoiceCalls(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		log := logtest.New(t)
		world := sim.Options{Guilds: 2, Members: 3, MaxConcurrency: 16}
		l, ctx := greeter(t, log, world, discord.EventMessageCreate, discord.IntentsDefault)
		must(t, l.WaitSettled(ctx))
		var self string
		must(t, l.View(func(b *fsm.Bot) { self = jsonscan.String(jsonscan.Get(b.Cache().Self(), "id")) }))
		guild := l.Discord().GuildIDs()[0]
		_, err := l.Discord().Dispatch(guild, discord.EventVoiceStateUpdate,
			map[string]any{"guild_id": guild, "user_id": self, "channel_id": "8"})
		must(t, err)
		must(t, l.WaitSettled(ctx))

		plan, err := l.Node("joe").Admin().Sessions.Reshard(ctx, "default", api.ReshardRequest{To: 2})
		must(t, err)
		if plan.VoiceCalls != 1 {
			t.Errorf("the plan names %d calls", plan.VoiceCalls)
		}
		layout(ctx, t, l, 2)
		warnings := coded(log, "voice_calls_end")
		if len(warnings) == 0 || warnings[0]["calls"] != 1.0 {
			t.Errorf("the log has %v", warnings)
		}
	})
}
