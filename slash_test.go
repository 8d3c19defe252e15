package botnode

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard"
	"github.com/botnode/botnode/shard/protocol"
)

type itemOption struct {
	Item string `desc:"What" choices:"tea"`
}

func nothing[T any](*Interaction, T) error { return nil }

func noSuggestions[V any](*Interaction, string) ([]V, error) { return nil, nil }

func TestOptionsGoIntoTheDefinition(t *testing.T) {
	t.Parallel()
	b := New()
	german := b.With(Localize(dgo.LocaleGerman, map[string]string{"shop": "laden", "What": "Was", "tea": "Tee"}))
	shop := german.Group("shop", "S", Requires(dgo.PermissionKickMembers), Requires(dgo.PermissionBanMembers),
		Customize(func(c *dgo.SlashCommandCreate) { c.NSFW = new(true) }))
	stock := shop.Group("stock", "G")
	Slash(stock, "add", "A", nothing[itemOption], Localize(dgo.LocaleGerman, map[string]string{"What": "Ware"}))
	Slash(shop, "close", "C", nothing[struct{}], Requires(dgo.PermissionAdministrator))
	Slash(stock.With(OwnerOnly()), "drop", "D", nothing[struct{}])
	UserCommand(german, "shop", nothing[dgo.Member], GuildOnly())
	own := &dgo.MessageCommandCreate{Name: "tea", NameLocalizations: map[dgo.Locale]string{dgo.LocaleGerman: "Chai"},
		Contexts: []dgo.InteractionContextType{dgo.InteractionContextTypeBotDM}}
	german.With(GuildOnly()).Command(own, func(*Interaction) error { return nil })

	want := []string{
		`{"type":1,"name":"shop","name_localizations":{"de":"laden"},"description":"S","options":[` +
			`{"type":2,"name":"stock","description":"G","options":[` +
			`{"type":1,"name":"add","description":"A","options":[` +
			`{"type":3,"name":"item","description":"What","description_localizations":{"de":"Ware"},"required":true,` +
			`"choices":[{"name":"tea","name_localizations":{"de":"Tee"},"value":"tea"}]}]},` +
			`{"type":1,"name":"drop","description":"D"}]},{"type":1,"name":"close","description":"C"}],` +
			`"default_member_permissions":"6","contexts":[0],"nsfw":true}`,
		`{"type":2,"name":"shop","name_localizations":{"de":"laden"},"contexts":[0]}`,
		`{"type":3,"name":"tea","name_localizations":{"de":"Chai"},"contexts":[1]}`,
	}
	got, err := json.Marshal(b.router.Defined)
	if want := "[" + strings.Join(want, ",") + "]"; err != nil || string(got) != want {
		t.Errorf("%v\ngot  %s\nwant %s", err, got, want)
	}
}

func TestMistakesInCommandsPanic(t *testing.T) {
	t.Parallel()
	none := nothing[struct{}]
	raw := func(*Context) error { return nil }
	type name struct{ Name string }
	for want, f := range map[string]func(*Bot){
		"/a has no handler function": func(b *Bot) { Slash[name](b, "a", "x", nil) },
		"needs a name":               func(b *Bot) { Slash(b.Group("a", "x"), "", "x", none) },
		"must be lower case":         func(b *Bot) { Slash(b.Group("a", "x"), "B", "x", none) },
		"/a b: field n":              func(b *Bot) { Slash(b.Group("a", "x"), "b", "x", nothing[struct{ n int }]) },
		"duplicate command name":     func(b *Bot) { Slash(b, "a", "x", none); Slash(b.Group("a", "x"), "b", "x", none) },
		`two options named "b"`: func(b *Bot) {
			g := b.Group("a", "x")
			Slash(g, "b", "x", none)
			Slash(g, "b", "x", none)
		},
		"/a b c is nested too deeply": func(b *Bot) { b.Group("a", "x").Group("b", "x").Group("c", "x") },
		"can't be a subcommand of /a": func(b *Bot) { UserCommand(b.Group("a", "x"), "b", nothing[dgo.User]) },
		`unknown option "title": the options are [name]`: func(b *Bot) {
			Slash(b, "a", "x", nothing[name], Complete("title", noSuggestions[string]))
		},
		"don't match its type": func(b *Bot) { Slash(b, "a", "x", nothing[name], Complete("name", noSuggestions[int])) },
		"only one of the two": func(b *Bot) {
			Slash(b, "a", "x", nothing[itemOption], Complete("item", noSuggestions[string]))
		},
		"pass it to the top-level group /a": func(b *Bot) {
			Slash(b.Group("a", "x"), "b", "x", none, Customize(func(*dgo.SlashCommandCreate) {}))
		},
		"interaction, use Check":   func(b *Bot) { Slash(b, "a", "x", none, QueueRuns()) },
		"use Filter or middleware": func(b *Bot) { OnRaw(b, "h", "MESSAGE_CREATE", raw, OwnerOnly()) },
		`"tick" has an option`:     func(b *Bot) { b.Every("tick", time.Hour, raw, MaxConcurrent(1, PerBot)) },
		`"interactions" has an option`: func(b *Bot) {
			Slash(b, "a", "x", none)
			b.SetOptions(InteractionsHandler, OwnerOnly())
		},
		"at least 1 use":         func(*Bot) { MaxConcurrent(0, PerUser) },
		"needs a duration":       func(*Bot) { Cooldown(1, 5, PerUser) },
		`unknown locale "de-DE"`: func(*Bot) { Localize("de-DE", nil) },
		`"B" (a translation of "a"): name must be lower case`: func(b *Bot) {
			Slash(b, "a", "x", none, Localize(dgo.LocaleGerman, map[string]string{"a": "B"}))
		},
		"unknown scope": func(*Bot) { Cooldown(1, time.Hour, 9) },
	} {
		if said := panics(func() { f(New()) }); !strings.Contains(said, want) {
			t.Errorf("%q, want a panic with %q", said, want)
		}
	}
}

func TestEachCommandHasItsPolicy(t *testing.T) {
	t.Parallel()
	b := New()
	nop := func(*Interaction) error { return nil }
	g := b.Group("game", "x", InOrder(ByUser), Timeout(time.Second))
	Slash(g.Group("my", "x"), "move", "x", nothing[struct{ To string }], Timeout(time.Minute),
		Complete("to", noSuggestions[string]))
	g.Component("move/{to}", nop)
	UserCommand(b, "old", nothing[dgo.User])
	b.With(Retries(0, 0)).Command(dgo.SlashCommandCreate{Name: "old", Description: "x",
		Options: []dgo.ApplicationCommandOption{dgo.ApplicationCommandOptionSubCommand{Name: "a", Description: "x"}},
	}, nil)
	b.With(AnyAge()).Subcommand("old/a", nop)
	b.SetOptions(InteractionsHandler, Retries(2, 0))

	rt := newRuntime(b, "default")
	usual := shard.HandlerPolicy{Attempts: 3, Window: rt.Policy(InteractionsHandler).Window}
	ordered := func(timeout time.Duration) shard.HandlerPolicy {
		return shard.HandlerPolicy{Attempts: 3, Window: usual.Window, Order: protocol.OrderUser, Timeout: timeout}
	}
	const move = `"data":{"type":1,"name":"game","options":[{"type":2,"name":"my","options":[` +
		`{"type":1,"name":"move","options":[{"type":3,"name":"to"}]}]}]}`
	for raw, want := range map[string]shard.HandlerPolicy{
		`"type":2,` + move:                        ordered(time.Minute),
		`"type":4,` + move:                        usual,
		`"type":3,"data":{"custom_id":"move/up"}`: ordered(time.Second),
		`"type":5,"data":{"custom_id":"move/up"}`: usual,
		`"type":2,"data":{"type":2,"name":"old"}`: usual,
		`"type":2,"data":{"type":1,"name":"old","options":[{"type":1,"name":"a"}]}`: {Attempts: 1},
		`"type":2`: usual,
	} {
		if got := rt.PolicyFor(&fsm.Entry{Raw: []byte("{" + raw + "}")}, InteractionsHandler); got != want {
			t.Errorf("%s: %+v, want %+v", raw, got, want)
		}
	}
}

func TestOwnersOfATeam(t *testing.T) {
	t.Parallel()
	team := &dgo.Team{OwnerID: 1, Members: []dgo.TeamMember{
		{User: dgo.User{ID: 2}, Role: dgo.TeamRoleAdmin, MembershipState: dgo.MembershipStateAccepted},
		{User: dgo.User{ID: 3}, Role: dgo.TeamRoleDeveloper, MembershipState: dgo.MembershipStateAccepted},
		{User: dgo.User{ID: 4}, Role: dgo.TeamRoleReadOnly, MembershipState: dgo.MembershipStateAccepted},
		{User: dgo.User{ID: 5}, Role: dgo.TeamRoleAdmin, MembershipState: dgo.MembershipStateInvited},
	}}
	got := ownersOf(&dgo.Application{Owner: &dgo.User{ID: 6}, Team: team})
	if slices.Sort(got); len(got) != 3 || got[0] != 1 || got[2] != 3 {
		t.Errorf("the owners are %v, want 1, 2 and 3", got)
	}
}

func TestEveryPermissionHasAName(t *testing.T) {
	t.Parallel()
	err := checkPermissions("I need", dgo.PermissionBanMembers|dgo.PermissionKickMembers|1<<62, 0)
	if want := "Kick Members, Ban Members, 1<<62."; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%v, want %q", err, want)
	}
}

func TestWaitsAreRoundedUp(t *testing.T) {
	t.Parallel()
	for d, want := range map[time.Duration]string{
		time.Millisecond: "1 second", time.Minute: "60 seconds", 121 * time.Second: "3 minutes",
		24*time.Hour - time.Minute: "24 hours", 7 * 24 * time.Hour: "7 days",
	} {
		if got := roundedUp(d); got != want {
			t.Errorf("%v: %q, want %q", d, got, want)
		}
	}
}

// TestOneUserInstallKeepsOtherCommandsInGuilds, since Discord's default would now include user installs.
func TestOneUserInstallKeepsOtherCommandsInGuilds(t *testing.T) {
	t.Parallel()
	b := New()
	Slash(b, "ban", "B", nothing[struct{}])
	installs := func() []dgo.ApplicationIntegrationType {
		return b.definitions()[0].(dgo.SlashCommandCreate).IntegrationTypes
	}
	if got := installs(); got != nil {
		t.Errorf("without the option, /ban has the integration types %v", got)
	}
	Slash(b, "ask", "A", nothing[struct{}], UserInstall())
	if got := installs(); len(got) != 1 || got[0] != dgo.ApplicationIntegrationTypeGuildInstall {
		t.Errorf("/ban has the integration types %v", got)
	}
}
