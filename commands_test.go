package botnode

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard"
	"github.com/botnode/botnode/shard/protocol"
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
	none := nothing[struct{}]
	with := func(options ...dgo.ApplicationCommandOption) func(*Bot) {
		return func(b *Bot) {
			Slash(b, "ban", "x", none, Customize(func(c *dgo.SlashCommandCreate) { c.Options = options }))
		}
	}
	who := dgo.ApplicationCommandOptionUser{Name: "who", Description: "x", Required: true}
	days := dgo.ApplicationCommandOptionInt{Name: "days", Description: "x"}
	for what, f := range map[string]func(*Bot){
		"match the same":          func(b *Bot) { b.Modal("a/{x}", nop); b.Modal("a/{y}", nop) },
		"must not be empty":       func(b *Bot) { b.Modal("", nop) },
		"duplicate handler name ": func(b *Bot) { OnRaw(b, InteractionsHandler, "READY", raw); b.Component("a", nop) },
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
		`use "hello"`:                  func(b *Bot) { Slash(b, "Hello", "x", none) },
		"without spaces":               func(b *Bot) { Slash(b, "hel lo", "x", none) },
		"needs a description":          func(b *Bot) { Slash(b, "hello", "", none) },
		"longer than 100": func(b *Bot) {
			Slash(b, "hello", strings.Repeat("ä", 101), none)
		},
		`"who is" has no handler`: func(b *Bot) { UserCommand[dgo.User](b, "who is", nil) },
	} {
		if got := panics(func() { f(New()) }); !strings.Contains(got, what) {
			t.Errorf("%q: %q", what, got)
		}
	}
	if got := panics(func() {
		b := New()
		UserCommand(b, "Who is", nothing[dgo.User])
		Slash(b, "größe_สวัสดี", strings.Repeat("ä", 100), none)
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
	MessageCommand(german.With(GuildOnly()), "tea", nothing[dgo.Message])

	want := []string{
		`{"type":1,"name":"shop","name_localizations":{"de":"laden"},"description":"S","options":[` +
			`{"type":2,"name":"stock","description":"G","options":[` +
			`{"type":1,"name":"add","description":"A","options":[` +
			`{"type":3,"name":"item","description":"What","description_localizations":{"de":"Ware"},"required":true,` +
			`"choices":[{"name":"tea","name_localizations":{"de":"Tee"},"value":"tea"}]}]},` +
			`{"type":1,"name":"drop","description":"D"}]},{"type":1,"name":"close","description":"C"}],` +
			`"default_member_permissions":"6","contexts":[0],"nsfw":true}`,
		`{"type":2,"name":"shop","name_localizations":{"de":"laden"},"contexts":[0]}`,
		`{"type":3,"name":"tea","name_localizations":{"de":"Tee"},"contexts":[0]}`,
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
		"letters, digits, - or _":    func(b *Bot) { Slash(b, "what's", "x", none) },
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
	Slash(b.Group("old", "x", Retries(0, 0)), "a", "x", nothing[struct{}], AnyAge())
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

// TestCheckHierarchy runs without the Server Members Intent, so the cache's members are absent or stale.
func TestCheckHierarchy(t *testing.T) {
	t.Parallel()
	n := startNoted(t, func(n *noted, b *Bot) {
		type options struct {
			User *dgo.User
			ID   *string
		}
		Slash(b, "check", "-", func(i *Interaction, _ options) error {
			target := i.Options().User("user").ID
			if target == 0 {
				target = snowflake.MustParse(i.Options().String("id"))
			}
			if m, ok := i.Options().OptMember("user"); ok && m.GuildID != i.Origin().Guild {
				t.Errorf("the option's member has the guild %d", m.GuildID)
			}
			return n.note(i.ID(), i.CheckHierarchy(target))
		})
		b.SetOptions(InteractionsHandler, AnyAge())
	})
	if n.bot.intents().Has(discord.IntentGuildMembers) {
		t.Fatal("the bot hears of members")
	}
	d := n.Discord()
	guild := d.GuildIDs()[0]
	members := d.Members(guild)
	owner, moderator, plain, gone := members[0], members[1], members[2], members[3]
	n.must(d.Leave(guild, gone))
	expect := func(user sim.ID, option string, target sim.ID, want any) {
		t.Helper()
		kind := map[string]dgo.ApplicationCommandOptionType{
			"user": dgo.ApplicationCommandOptionTypeUser, "id": dgo.ApplicationCommandOptionTypeString,
		}[option]
		options := []map[string]any{{"name": option, "type": kind, "value": target.String()}}
		sent, err := d.Interact(sim.Interact{User: user, Name: "check", Options: options})
		n.must(err)
		n.await(sent.ID, want)
	}
	you := UserError("You can't do that: you don't rank above that member.")
	for _, option := range []string{"user", "id"} {
		expect(moderator, option, plain, nil)
		expect(moderator, option, gone, nil)
		expect(moderator, option, owner, you)
		expect(moderator, option, moderator, you)
		expect(plain, option, moderator, you)
		expect(owner, option, moderator, UserError("I can't do that: I don't rank above that member."))
	}
	role, err := d.CreateRole(guild, "low")
	n.must(err)
	expect(moderator, "id", role, nil)
	own, err := n.bot.FetchMember(n.ctx, snowflake.ID(guild), snowflake.ID(moderator))
	n.must(err)
	highest := sim.ID(own.RoleIDs[len(own.RoleIDs)-1])
	expect(moderator, "id", highest, UserError("You can't do that: you don't rank above that role."))

	n.must(d.Promote(guild, plain)) // no event tells the bot
	expect(moderator, "id", plain, you)
	expect(moderator, "user", plain, you)
}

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
