package commands

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	dgo "github.com/disgoorg/disgo/discord"
)

type (
	options = []dgo.ApplicationCommandOption
	text    = dgo.ApplicationCommandOptionString
	number  = dgo.ApplicationCommandOptionInt
	sub     = dgo.ApplicationCommandOptionSubCommand
	group   = dgo.ApplicationCommandOptionSubCommandGroup
)

func slash(o ...dgo.ApplicationCommandOption) dgo.ApplicationCommandCreate {
	return dgo.SlashCommandCreate{Name: "c", Description: "x", Options: o}
}

// choosing returns an option with choices whose names and values have these lengths.
func choosing(option string, count, name, value int) text {
	choice := dgo.ApplicationCommandOptionChoiceString{Name: strings.Repeat("ä", name),
		Value: strings.Repeat("ä", value)}
	return text{Name: option, Description: "x",
		Choices: slices.Repeat([]dgo.ApplicationCommandOptionChoiceString{choice}, count)}
}

func TestDefinitionsThatDiscordRefuses(t *testing.T) {
	t.Parallel()
	a, s := text{Name: "a", Description: "x"}, sub{Name: "s", Description: "x"}
	g := group{Name: "g", Description: "x", Options: []sub{s}}
	both := choosing("a", 2, 1, 1)
	both.Autocomplete = true
	german := func(s string) map[dgo.Locale]string { return map[dgo.Locale]string{dgo.LocaleGerman: s} }
	huge := []dgo.ApplicationCommandOptionChoiceInt{{Name: "id", Value: 1 << 60}}
	for _, tt := range []struct {
		want string // "" if Discord takes it
		def  dgo.ApplicationCommandCreate
	}{
		{"", slash(choosing("a", 25, 100, 100))},
		{"", slash(s, g)},
		{"", slash(text{Name: "a", Description: "x", MinLength: new(0), MaxLength: new(6000)})},
		{"", slash(number{Name: "a", Description: "x", MinValue: new(-3), MaxValue: new(-3)})},
		{"", dgo.UserCommandCreate{Name: strings.Repeat("Ä", 32)}},
		{"", &dgo.SlashCommandCreate{Name: "c", Description: "x", NameLocalizations: german("größe")}},
		{`"a" of /c has 26 choices`, slash(choosing("a", 26, 1, 1))},
		{`"a" of /c s has 26 choices`,
			slash(sub{Name: "s", Description: "x", Options: options{choosing("a", 26, 1, 1)}})},
		{`two options named "a"`, slash(a, number{Name: "a", Description: "x"})},
		{`two options named "s"`, slash(s, g, s)},
		{"mixes subcommands and options", slash(s, a)},
		{"make it a subcommand group", slash(sub{Name: "t", Description: "x", Options: options{s}})},
		{"make it a subcommand group", slash(sub{Name: "t", Description: "x", Options: options{g}})},
		{"choices and Autocomplete", slash(both)},
		{"name must have 1 to 100", slash(choosing("a", 1, 0, 1))},
		{"name must have 1 to 100", slash(choosing("a", 1, 101, 1))},
		{"value is longer", slash(choosing("a", 1, 1, 101))},
		{"use a string", slash(number{Name: "a", Description: "x", Choices: huge})},
		{"MinValue <= MaxValue", slash(number{Name: "a", Description: "x", MinValue: new(2), MaxValue: new(1)})},
		{"MinValue <= MaxValue", slash(number{Name: "a", Description: "x", MaxValue: new(1 << 60)})},
		{"MaxLength of 1 to 6000", slash(text{Name: "a", Description: "x", MaxLength: new(6001)})},
		{"MaxLength of 1 to 6000", slash(text{Name: "a", Description: "x", MaxLength: new(0)})},
		{"MinLength <= MaxLength", slash(text{Name: "a", Description: "x", MinLength: new(5), MaxLength: new(4)})},
		{"total 10006 characters", slash(choosing("a", 25, 100, 100), choosing("b", 25, 100, 100))},
		{`of "a"): name must be lower case`, slash(text{Name: "a", Description: "x", NameLocalizations: german("Größe")})},
		{"longer than 100",
			slash(text{Name: "a", Description: "x", DescriptionLocalizations: german(strings.Repeat("x", 101))})},
		{"1 to 32 characters", dgo.MessageCommandCreate{Name: strings.Repeat("x", 33)}},
		{"must be lower case", &dgo.SlashCommandCreate{Name: "C", Description: "x"}},
	} {
		err := Check(tt.def, nil)
		if (err == nil) != (tt.want == "") || !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("got %v, want %q", err, tt.want)
		}
	}
}

func TestTooManyCommands(t *testing.T) {
	t.Parallel()
	var defined []dgo.ApplicationCommandCreate
	for _, tt := range []struct {
		def   dgo.ApplicationCommandCreate
		limit int
	}{{slash(), 100}, {dgo.UserCommandCreate{Name: "u"}, 15}, {dgo.MessageCommandCreate{Name: "m"}, 15}} {
		for n := range tt.limit + 1 {
			if err := Check(tt.def, defined); (err != nil) != (n == tt.limit) {
				t.Errorf("%T after %d others: %v", tt.def, n, err)
			}
			defined = append(defined, tt.def)
		}
	}
}
