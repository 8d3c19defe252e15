package intents

import (
	"context"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/memlog"
)

func TestDenied(t *testing.T) {
	const members, content = discord.IntentGuildMembers, discord.IntentMessageContent
	for name, tt := range map[string]struct {
		byFlags, byGateway discord.Intents
		ago                time.Duration
		want               discord.Intents
	}{
		"allowed":                    {},
		"by the flags":               {byFlags: members | content, want: members},
		"by the gateway":             {byGateway: members, want: members},
		"long ago":                   {byGateway: members, ago: refusedFor},
		"perhaps for another intent": {byGateway: members | content},
	} {
		f := &Follower{
			Denied:  func(context.Context) (discord.Intents, error) { return tt.byFlags, nil },
			refused: tt.byGateway, refusedAt: time.Now().Add(-tt.ago),
		}
		if got := f.denied(t.Context(), members|discord.IntentGuildMessages); got != tt.want {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
}

func TestAwaited(t *testing.T) {
	first := &fsm.Configure{Bot: "b", Config: []byte(`{"intents":1}`)}
	second := &fsm.Configure{Bot: "b", Rev: 1, Config: []byte(`{"intents":513}`)}
	for name, tt := range map[string]struct {
		cmds   []fsm.Command
		uptime time.Duration
		want   bool
	}{
		"a new bot":            {[]fsm.Command{first}, 0, true},
		"the worker is late":   {[]fsm.Command{first}, firstWait, false},
		"the worker has asked": {[]fsm.Command{first, second}, 0, false},
	} {
		memlog.Replica(t, tt.cmds...).View(func(s *fsm.State) {
			if got := Awaited(s.Bot("b"), time.Now().Add(-tt.uptime)); got != tt.want {
				t.Errorf("%s: %v", name, got)
			}
		})
	}
}
