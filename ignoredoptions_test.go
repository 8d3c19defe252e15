package botnode

import (
	"slices"
	"strings"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
)

// TestNoOptionIsSilentlyIgnored tries each option with each registration: it works there, or panics, or is reported.
func TestNoOptionIsSilentlyIgnored(t *testing.T) {
	t.Parallel()
	run := func(*Context) error { return nil }
	click := func(*Interaction) error { return nil }
	registrations := map[string]func(*Bot, Option){
		"event":       func(b *Bot, o Option) { OnRaw(b, "x", "GUILD_UPDATE", run, o) },
		"interaction": func(b *Bot, o Option) { OnRaw(b, "x", "INTERACTION_CREATE", run, o) },
		"timer":       func(b *Bot, o Option) { NewTimer(b, "x", func(*Context, int) error { return nil }, o) },
		"schedule":    func(b *Bot, o Option) { b.Every("x", time.Hour, run, o) },
		"answer":      func(b *Bot, o Option) { OnAnswer(b, "x", func(*Context, int, Answer) error { return nil }, o) },
		"slash":       func(b *Bot, o Option) { Slash(b, "x", "x", nothing[struct{ A string }], o) },
		"sub":         func(b *Bot, o Option) { Slash(b.Group("g", "g"), "x", "x", nothing[struct{ A string }], o) },
		"menu":        func(b *Bot, o Option) { UserCommand(b, "x", nothing[dgo.User], o) },
		"component":   func(b *Bot, o Option) { b.With(o).Component("x", click) },
		"group": func(b *Bot, o Option) {
			g := b.Group("g", "g", o)
			g.Modal("x", click)
			Slash(g, "x", "x", nothing[struct{ A string }])
		},
		"defaults": func(b *Bot, o Option) {
			b.Component("x", click)
			b.SetOptions(InteractionsHandler, o)
		},
	}
	const routes, handlers = "slash sub menu component group ", "event interaction timer schedule defaults "
	for name, tt := range map[string]struct {
		option Option
		works  string
	}{
		"Timeout":       {Timeout(time.Second), routes + handlers},
		"Retries":       {Retries(0, 0), routes + handlers},
		"InOrder":       {InOrder(UsualOrder), routes + handlers},
		"Filter":        {Filter(func([]byte) bool { return true }), handlers},
		"AutoDefer":     {AutoDefer(false), routes + "defaults"},
		"AnyAge":        {AnyAge(), routes + "defaults interaction"},
		"Upcoming":      {Upcoming(), "event interaction"},
		"Clicks":        {Clicks(), "answer"},
		"QueueRuns":     {QueueRuns(), "schedule"},
		"Requires":      {Requires(dgo.PermissionBanMembers), routes + "answer"},
		"Check":         {Check(click), routes + "answer"},
		"Cooldown":      {Cooldown(1, time.Hour, PerBot), routes + "answer"},
		"MaxConcurrent": {MaxConcurrent(1, PerBot), routes + "answer"},
		"Complete":      {Complete("a", func(*Interaction, string) ([]string, error) { return nil, nil }), "slash sub group"},
		"Customize":     {Customize(func(*dgo.SlashCommandCreate) {}), "slash group"},
		"Localize":      {Localize(dgo.LocaleGerman, nil), "slash sub menu group"},
		"UserInstall":   {UserInstall(), "slash menu group"},
	} {
		for kind, register := range registrations {
			told := objection(func(b *Bot) { register(b, tt.option) })
			if works := slices.Contains(strings.Fields(tt.works), kind); works != (told == nil) {
				t.Errorf("%s for %s: works %v, but the author is told %v", name, kind, works, told)
			}
		}
	}
	inGuilds := func(b *Bot) {
		registrations["slash"](b, UserInstall())
		b.CommandsIn(1)
	}
	if objection(inGuilds) == nil {
		t.Error("UserInstall with CommandsIn isn't reported")
	}
}

// objection returns the panic or the warning that a registration causes, or nil.
func objection(register func(*Bot)) (told any) {
	defer func() {
		if p := recover(); p != nil {
			told = p
		}
	}()
	b := New()
	register(b)
	b.ignoredOptions(func(_, _, hint string) { told = hint })
	return told
}
