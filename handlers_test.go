package botnode

import (
	"fmt"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/stored"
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
	b.SetOptions("named", InOrder(ByUser))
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
	b.SetOptions("nobody", InOrder(ByUser))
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
		b.SetOptions("patient", AnyAge())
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

func TestOriginOfEvents(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		event, raw string
		want       Origin
	}{
		{"MESSAGE_CREATE", `{"id":"5","channel_id":"2","author":{"id":"3"}}`, Origin{1, 2, 3}},
		{"MESSAGE_REACTION_ADD", `{"channel_id":"2","user_id":"3"}`, Origin{1, 2, 3}},
		{"INTERACTION_CREATE", `{"id":"5","channel_id":"2","member":{"user":{"id":"3"}}}`, Origin{1, 2, 3}},
		{"GUILD_BAN_ADD", `{"user":{"id":"3"}}`, Origin{1, 0, 3}},
		{"THREAD_CREATE", `{"id":"2","parent_id":"7"}`, Origin{1, 2, 0}},
		{"GUILD_CREATE", `{"id":"1"}`, Origin{1, 0, 0}},
		{fsm.EventTimer, `{"channel_id":"2","value":{"user_id":"7"}}`, Origin{1, 2, 0}}, // of an earlier version
	} {
		c := &Context{entry: &fsm.Entry{Type: tc.event, Guild: 1, Raw: []byte(tc.raw)}}
		if got := c.Origin(); got != tc.want {
			t.Errorf("%s: %+v, want %+v", tc.event, got, tc.want)
		}
	}
}

// TestInvitedDuringAnUpgrade: while the state doesn't tell, the time of joining does.
func TestInvitedDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	const joined = `{"joined_at":"1970-01-01T00:00:10.123000+00:00"}`
	for _, tc := range []struct {
		entry fsm.Entry
		want  bool
	}{
		{fsm.Entry{Type: "GUILD_CREATE", At: 11_000}, true},
		{fsm.Entry{Type: "GUILD_CREATE", At: 99_000}, false},
		{fsm.Entry{Type: "GUILD_CREATE", At: 11_000, Join: fsm.JoinOld}, false},
		{fsm.Entry{Type: "GUILD_MEMBER_ADD", At: 11_000}, false},
	} {
		tc.entry.Raw = []byte(joined)
		if got := (&Context{entry: &tc.entry}).Invited(); got != tc.want {
			t.Errorf("%+v: %v", tc.entry, got)
		}
	}
}

func TestTimersThatAPersonWaitsFor(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		event, function string
		urgent          bool
		timers          int
		want            bool
	}{
		"an announced answer":            {discord.EventMessageCreate, announcer, true, 1, true},
		"work for a message":             {discord.EventMessageCreate, "work", true, 1, true},
		"the announcement of that work":  {fsm.EventTimer, announcer, true, 1, true},
		"a further timer of that work":   {fsm.EventTimer, "work", true, 1, false},
		"a reminder's announcement":      {fsm.EventTimer, announcer, false, 1, false},
		"a command's thousandth message": {discord.EventInteractionCreate, announcer, true, 1000, false},
	} {
		c := &Context{entry: &fsm.Entry{Type: tt.event}, urgent: tt.urgent, timers: tt.timers}
		if c.passesUrgency(tt.function) != tt.want {
			t.Errorf("%s: urgent is %v", name, !tt.want)
		}
	}
}

func TestValuesThatJSONWouldEmptyAreRefused(t *testing.T) {
	t.Parallel()
	type hidden struct{ text string }
	type shown struct{ Text string }
	type embedding struct{ shown }
	for value, refused := range map[any]bool{
		hidden{"a"}: true, &hidden{}: true, new([]hidden): true, new(map[string]*hidden): true,
		shown{}: false, embedding{}: false, struct{}{}: false, time.Time{}: false, netip.Addr{}: false, 7: false,
	} {
		if err := stored.CheckType(reflect.TypeOf(value)); (err != nil) != refused {
			t.Errorf("%T: %v", value, err)
		}
	}
	if err := Put(&KV{}, "key", hidden{"a"}); !strings.Contains(fmt.Sprint(err), "no exported field") {
		t.Errorf("Put: %v", err)
	}
	defer func() {
		if p := recover(); !strings.Contains(fmt.Sprint(p), "no exported field") {
			t.Errorf("NewTimer: %v", p)
		}
	}()
	NewTimer(New(), "later", func(*Context, hidden) error { return nil })
}
