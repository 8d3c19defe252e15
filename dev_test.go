package botnode_test

import (
	"bytes"
	"regexp"
	"strings"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/cli"
	"github.com/botnode/botnode/cli/dev"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

var errorID = regexp.MustCompile(`\d+-[0-9a-f]{4}`)

// reminder is a bot with a command that has options, and a button and a menu in its answer.
func reminder() cli.Program {
	b := botnode.New()
	b.Command(dgo.SlashCommandCreate{Name: "remind", Description: "Remind me", Options: []dgo.ApplicationCommandOption{
		dgo.ApplicationCommandOptionString{Name: "what", Description: "Of what", Required: true},
		dgo.ApplicationCommandOptionInt{Name: "hours", Description: "In how many hours"},
		dgo.ApplicationCommandOptionUser{Name: "whom", Description: "Somebody else"},
	}}, func(i *botnode.Interaction) error {
		d := i.Options()
		whom := ""
		if u, ok := d.OptUser("whom"); ok {
			whom = u.Username + ": "
		}
		return i.Respond(dgo.MessageCreate{Content: whom + d.String("what"), Components: []dgo.LayoutComponent{
			dgo.NewActionRow(dgo.NewPrimaryButton("Later", "later/1")),
			dgo.NewActionRow(dgo.NewStringSelectMenu("when", "When?", dgo.NewStringSelectMenuOption("Tomorrow", "1d"), dgo.NewStringSelectMenuOption("In a week", "7d"))),
		}})
	})
	b.Command(dgo.SlashCommandCreate{Name: "break", Description: "Fails"}, func(*botnode.Interaction) error { panic("broken") })
	b.Component("later/{id}", func(i *botnode.Interaction) error { return i.Reply("later than " + i.Var("id")) })
	return botnode.Program(b)
}

// TestDevIsLikeDiscord: what a command gets is what Discord's client would give it, and a script
// fails where something went wrong.
func TestDevIsLikeDiscord(t *testing.T) {
	const asked = "bot: green tea\n     [Later] :click later/1\n     [When? ...] :click when 1d|7d\n"
	for name, tt := range map[string]struct {
		input, want string
		fails       bool
	}{
		"quotes":           {`:slash remind what="green tea"`, asked, false},
		"as in Discord":    {`/remind what="green tea" hours=5`, asked, false},
		"a member":         {`/remind what=5 whom=@user3`, strings.Replace(asked, "green tea", "user3: 5", 1), false},
		"a click":          {"/remind what=\"green tea\"\n:click later/1", asked + "bot: later than 1\n", false},
		"nothing to click": {"/remind what=\"green tea\"\n:click later", asked + "! unknown custom_id \"later\"; available ids: later/1, when\n", true},
		"a lack":           {"/remind hours=5", "! invalid options: /remind requires option \"what\"\n", true},
		"no number": {"/remind what=tea hours=abc",
			"! invalid options: option \"hours\" of /remind must be a whole number, got \"abc\"\n", true},
		"an open quote":   {`/remind what="tea`, "! unterminated quote\n", true},
		"another command": {"/remnd what=tea", "! unknown command /remnd: did you mean /remind?\n", true},
		"a panic":         {"/break", "bot (ephemeral): Something went wrong. Error ID: `ID`\n", true},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			var out, errs bytes.Buffer
			err := dev.Run(t.Context(), dev.Options{
				Program: reminder, Stdin: strings.NewReader(tt.input + "\n"), Stdout: &out, Stderr: &errs,
				Timeout: 20 * time.Second,
			})
			var shown strings.Builder
			for line := range strings.Lines(out.String()) {
				if !strings.HasPrefix(line, "(request ") {
					shown.WriteString(errorID.ReplaceAllString(line, "ID"))
				}
			}
			if shown.String() != tt.want || (err != nil) != tt.fails {
				t.Errorf("%v, got:\n%swant:\n%s%s", err, out.String(), tt.want, errs.String())
			}
		})
	}
}
