package cluster

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/disgoorg/disgo/gateway"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node"
)

// TestWhatDisgoCannotRead: a handler isn't tried again at an event that can't be decoded,
// and holds up nothing; an interaction of that kind leaves no dead letter.
func TestWhatDisgoCannotRead(t *testing.T) {
	t.Parallel()
	s := smallSim(t, 1)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	b := botnode.New()
	names, used := make(chan string, 4), make(chan uint64, 4)
	botnode.On(b, "channels", func(_ *botnode.Context, e gateway.EventChannelCreate) error {
		names <- e.Name()
		return nil
	})
	botnode.On(b, "commands", func(_ *botnode.Context, e gateway.EventInteractionCreate) error {
		used <- uint64(e.Channel().ID())
		return nil
	})
	core, logs := observer.New(zapcore.WarnLevel)
	n := startBot(t, s, b, "joe", t.TempDir(), zap.New(core), node.Options{Bootstrap: true})
	defer kill(t, n)
	waitGuilds(t, ctx, n, s)
	guild := s.GuildIDs()[0]
	send := func(event, d string) {
		t.Helper()
		if n, err := s.Dispatch(guild, event, json.RawMessage(strings.ReplaceAll(d, "GUILD", guild.String()))); n != 1 || err != nil {
			t.Fatal(n, err)
		}
	}
	const command = `"id":"5","application_id":"2","token":"secret","type":2,"guild_id":"GUILD","user":{"id":"5"}`
	send("CHANNEL_CREATE", `{"id":"71","guild_id":"GUILD","type":77,"name":"secret"}`)
	send("CHANNEL_CREATE", `{"id":"72","guild_id":"GUILD","type":0,"name":"next"}`)
	send("INTERACTION_CREATE", `{`+command+`,"data":{"id":"3","name":"x","type":9},"channel":{"id":"72","type":0}}`)
	send("INTERACTION_CREATE", `{`+command+`,"data":{"id":"3","name":"x","type":1},"channel":{"id":"73","type":15}}`)
	send("INTERACTION_CREATE", `{`+command+`,"member":{"user":{"id":"5"},"roles":[{"id":"8"}]},"data":{"id":"3","name":"x","type":1},"channel":{"id":"74","type":0}}`)
	if name := <-names; name != "next" {
		t.Errorf("the next channel: %q", name)
	}
	// Interactions wait for nobody, so that either may be first.
	if one, other := <-used, <-used; min(one, other) != 73 || max(one, other) != 74 {
		t.Errorf("commands were used in %d and %d", one, other)
	}
	var dead []*fsm.DeadLetter
	until(t, ctx, "all is handled", func() bool {
		left := 0
		_, _ = n.Bot("default", func(b *fsm.Bot) {
			dead, left = b.DeadLetters(), 0
			for range b.PendingEntries() {
				left++
			}
		})
		return left == 0
	})
	if len(dead) != 1 || !strings.Contains(dead[0].Err, `CHANNEL_CREATE as gateway.EventChannelCreate: unsupported value in field "type"`) {
		t.Errorf("dead letters: %+v", dead)
	}
	for code, want := range map[string]int{"handler_failed": 1, "interaction_unreadable": 1} {
		if got := logs.FilterField(zap.String("code", code)).Len(); got != want {
			t.Errorf("%s is logged %d times, want %d", code, got, want)
		}
	}
	for _, line := range logs.All() {
		if text, _ := json.Marshal(line.ContextMap()); strings.Contains(string(text), "secret") {
			t.Errorf("a value is in the log: %s", text)
		}
	}
}
