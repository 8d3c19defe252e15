package botnode

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode/fsm"
)

func panics(f func()) (said string) {
	defer func() {
		if p := recover(); p != nil {
			said = fmt.Sprint(p)
		}
	}()
	f()
	return ""
}

func TestRegistrationsThatCannotBeMeantPanic(t *testing.T) {
	t.Parallel()
	nop := func(*Interaction) error { return nil }
	raw := func(*Context) error { return nil }
	config := dgo.SlashCommandCreate{Name: "config", Description: "Settings", Options: []dgo.ApplicationCommandOption{
		dgo.ApplicationCommandOptionSubCommand{Name: "set", Description: "x"},
		dgo.ApplicationCommandOptionSubCommandGroup{Name: "roles", Description: "x", Options: []dgo.ApplicationCommandOptionSubCommand{{Name: "add", Description: "x"}}},
	}}
	with := func(options ...dgo.ApplicationCommandOption) func(*Bot) {
		return func(b *Bot) {
			b.Command(dgo.SlashCommandCreate{Name: "ban", Description: "x", Options: options}, nop)
		}
	}
	who := dgo.ApplicationCommandOptionUser{Name: "who", Description: "x", Required: true}
	days := dgo.ApplicationCommandOptionInt{Name: "days", Description: "x"}
	for what, f := range map[string]func(*Bot){
		"duplicate command name": func(b *Bot) { b.Command(config, nil); b.Command(config, nil) },
		"needs a name":           func(b *Bot) { b.Command(dgo.SlashCommandCreate{}, nop) },
		"no registered command":  func(b *Bot) { b.Subcommand("config/set", nop) },
		`"config/get"`:           func(b *Bot) { b.Command(config, nil); b.Subcommand("config/get", nop) },
		"already has a handler":  func(b *Bot) { b.Command(config, nil); b.Subcommand("config/set", nop); b.Subcommand("config/set", nop) },
		"match the same":         func(b *Bot) { b.Modal("a/{x}", nop); b.Modal("a/{y}", nop) },
		"must not be empty":      func(b *Bot) { b.Modal("", nop) },
		"or subcommand is named": func(b *Bot) { b.Autocomplete("config", nop) },
		"already has an autocomplete": func(b *Bot) {
			b.Command(config, nil)
			b.Autocomplete("config/set", nop)
			b.Autocomplete("config/set", nop)
		},
		"duplicate handler name ":                               func(b *Bot) { OnRaw(b, InteractionsHandler, "READY", raw); b.Component("a", nop) },
		`/ban option "Who": name must be lower case: use "who"`: with(dgo.ApplicationCommandOptionUser{Name: "Who", Description: "x"}),
		`/ban option "who" needs a description`:                 with(dgo.ApplicationCommandOptionUser{Name: "who"}),
		`"who" must come before optional "days"`:                with(days, who),
		"/ban has 26 options":                                   with(slices.Repeat([]dgo.ApplicationCommandOption{days}, 26)...),
		`/ban now option "days" needs a description`: with(dgo.ApplicationCommandOptionSubCommand{
			Name: "now", Description: "x", Options: []dgo.ApplicationCommandOption{dgo.ApplicationCommandOptionInt{Name: "days"}},
		}),
		`did you mean MESSAGE_CREATE?`: func(b *Bot) { OnRaw(b, "a", "MESSAGE_CREATED", raw) },
		`not a pointer`:                func(b *Bot) { On(b, "a", func(*Context, *gateway.EventMessageCreate) error { return nil }) },
		`use MESSAGE_CREATE`:           func(b *Bot) { OnRaw(b, "a", "message_create", raw) },
		`unknown event "NEW"`:          func(b *Bot) { OnRaw(b, "a", "NEW", raw) },
		`handler "a" has no func`:      func(b *Bot) { OnRaw(b, "a", "READY", nil) },
		`handler "b" has no func`:      func(b *Bot) { On[gateway.EventMessageCreate](b, "b", nil) },
		`use "hello"`:                  func(b *Bot) { b.Command(dgo.SlashCommandCreate{Name: "Hello", Description: "x"}, nop) },
		"without spaces":               func(b *Bot) { b.Command(dgo.SlashCommandCreate{Name: "hel lo", Description: "x"}, nop) },
		"needs a description":          func(b *Bot) { b.Command(dgo.SlashCommandCreate{Name: "hello"}, nop) },
		"longer than 100": func(b *Bot) {
			b.Command(dgo.SlashCommandCreate{Name: "hello", Description: strings.Repeat("ä", 101)}, nop)
		},
		`"hello" has no handler`:  func(b *Bot) { b.Command(dgo.SlashCommandCreate{Name: "hello", Description: "x"}, nil) },
		`"who is" has no handler`: func(b *Bot) { b.Command(dgo.UserCommandCreate{Name: "who is"}, nil) },
	} {
		if got := panics(func() { f(New()) }); !strings.Contains(got, what) {
			t.Errorf("%q: %q", what, got)
		}
	}
	if got := panics(func() {
		b := New()
		b.Command(config, nil)
		b.Subcommand("config/set", nop)
		b.Subcommand("config/roles/add", nop)
		b.Autocomplete("config/roles/add", nop)
		b.Command(dgo.UserCommandCreate{Name: "Who is"}, nop)
		b.Command(dgo.SlashCommandCreate{Name: "größe_สวัสดี", Description: strings.Repeat("ä", 100)}, nop)
		OnRaw(b, "a", "NEW", raw, Upcoming())
		with(who, days)(b)
	}); got != "" {
		t.Errorf("good registrations: %s", got)
	}
}

// A bot that has another handler of interactions leaves to it what it can't route.
func TestUnroutedInteractionsAreLeftToOthers(t *testing.T) {
	t.Parallel()
	b := New()
	b.Component("vote", func(*Interaction) error { return nil })
	OnRaw(b, "other", "INTERACTION_CREATE", func(*Context) error { return nil })
	raw := []byte(`{"id":"1","type":3,"token":"t","data":{"custom_id":"x","component_type":2},"user":{"id":"2"}}`)
	c := &Context{rt: newRuntime(b, "default"), entry: &fsm.Entry{Type: "INTERACTION_CREATE", Raw: raw}}
	if err := b.route(c); err != nil { // an answer would fail: there is no node
		t.Error(err)
	}
	called := false
	b.Unrouted(func(i *Interaction) error {
		called = i.ID() == 1
		return nil
	})
	if err := b.route(c); err != nil || !called {
		t.Errorf("the function for the rest: called %v, %v", called, err)
	}
	c.entry.Raw = []byte(`{"id":"1","type":99,"token":"secret"}`)
	if err := b.route(c); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("an interaction of an unknown type: %v", err)
	}
}
