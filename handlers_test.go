package botnode

import (
	"strings"
	"testing"
	"time"

	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/shard"
	"github.com/botnode/botnode/shard/protocol"
)

func TestEventNamesOfDisgoTypes(t *testing.T) {
	t.Parallel()
	if name, err := eventName[gateway.EventMessageCreate](); err != nil || name != discord.EventMessageCreate {
		t.Errorf("message create: %q, %v", name, err)
	}
	if name, err := eventName[gateway.EventGuildMemberUpdate](); err != nil || name != discord.EventGuildMemberUpdate {
		t.Errorf("member update: %q, %v", name, err)
	}
	if name, err := eventName[gateway.EventInteractionCreate](); err != nil || name != discord.EventInteractionCreate {
		t.Errorf("interaction create: %q, %v", name, err)
	}
	if name, err := eventName[gateway.EventIntegrationUpdate](); err != nil || name != discord.EventIntegrationUpdate {
		t.Errorf("integration update: %q, %v", name, err)
	}
	if _, err := eventName[gateway.EventUnknown](); err == nil {
		t.Error("an unknown event has a name")
	}
}

func TestHandlerNamesAreUnique(t *testing.T) {
	t.Parallel()
	b := New()
	OnRaw(b, "a", discord.EventMessageCreate, func(*Context) error { return nil })
	defer func() {
		if p := recover(); p == nil || !strings.Contains(p.(error).Error(), `"a"`) {
			t.Errorf("a second handler of one name: %v", p)
		}
	}()
	OnRaw(b, "a", discord.EventMessageDelete, func(*Context) error { return nil })
}

func TestEventsOfOneNumberHaveNoncesOfTheirOwn(t *testing.T) {
	t.Parallel()
	a, b := &fsm.Entry{SID: "s", S: 1, Guild: 7}, &fsm.Entry{SID: "s", S: 1, Guild: 8}
	if a.Stream() == b.Stream() {
		t.Error("the deletions of two guilds by one READY would share their nonces")
	}
}

func TestOrderOfHandlers(t *testing.T) {
	b := New()
	nothing := func(*Context) error { return nil }
	OnRaw(b, "usual", "MESSAGE_CREATE", nothing)
	OnRaw(b, "own", "MESSAGE_CREATE", nothing, InOrder(Unordered))
	OnRaw(b, "named", "MESSAGE_CREATE", nothing)
	b.OrderHandlers(ByUser, "named")
	b.Order = ByGuild
	rt := newRuntime(b, "default")
	for name, want := range map[string]protocol.Order{"usual": protocol.OrderGuild, "own": protocol.OrderNone, "named": protocol.OrderUser} {
		if got := rt.Policy(name).Order; got != want {
			t.Errorf("%s has order %v, want %v", name, got, want)
		}
	}
	defer func() {
		if recover() == nil {
			t.Error("a handler that there isn't got an order")
		}
	}()
	b.OrderHandlers(ByUser, "nobody")
}

// Interactions that are too old to be answered don't reach handlers that
// haven't asked for them.
func TestLateInteractionsAreSkipped(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var ran []string
		b := New()
		for _, name := range []string{"plain", "patient"} {
			OnRaw(b, name, discord.EventInteractionCreate, func(*Context) error {
				ran = append(ran, name)
				return nil
			})
		}
		OnRaw(b, "talk", discord.EventMessageCreate, func(*Context) error {
			ran = append(ran, "talk")
			return nil
		})
		b.LateInteractions("patient")
		rt := newRuntime(b, "default")
		turn := func(event, handler string, age time.Duration, begun bool) shard.Outcome {
			return rt.Handle(t.Context(), shard.Delivery{Handler: handler, Repeat: begun, Entry: &fsm.Entry{
				Bot: "default", Type: event, At: time.Now().Add(-age).UnixMilli(), Raw: []byte("{}"),
			}})
		}
		for _, tt := range []struct {
			event, handler string
			age            time.Duration
			begun, late    bool
		}{
			{discord.EventInteractionCreate, "plain", time.Second, false, false},
			{discord.EventInteractionCreate, "plain", 4 * time.Second, false, true},
			{discord.EventInteractionCreate, "plain", 4 * time.Second, true, false}, // it may have deferred its answer
			{discord.EventInteractionCreate, "patient", 4 * time.Second, false, false},
			{discord.EventMessageCreate, "talk", time.Hour, false, false},
		} {
			ran = nil
			out := turn(tt.event, tt.handler, tt.age, tt.begun)
			if out.Err != nil || out.Late != tt.late || (len(ran) == 0) != tt.late {
				t.Errorf("%+v: %+v, ran %v", tt, out, ran)
			}
		}
	})
}
