package botnode_test

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/cli"
	"github.com/botnode/botnode/cli/dev"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/untyped"
)

var errorID = regexp.MustCompile(`\d+-[0-9a-f]{4}`)

// reminder is a bot with a command that has options, and a button and a menu in its answer.
func reminder() cli.Program {
	b := botnode.New()
	untyped.Slash(b, dgo.SlashCommandCreate{Name: "remind", Description: "Remind me", Options: []dgo.ApplicationCommandOption{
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
	botnode.Slash(b, "break", "Fails", func(*botnode.Interaction, struct{}) error { panic("broken") })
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

// showcase is a bot that answers in each way that dev has to show.
func showcase() cli.Program {
	b := botnode.New()
	botnode.Slash(b, "me", "Who am I", func(i *botnode.Interaction, _ struct{}) error {
		may := func(p dgo.Permissions) bool { return i.Member() != nil && i.Member().Permissions.Has(p) }
		return i.Reply(fmt.Sprintf("%s admin=%v bans=%v app=%v", i.Locale().Code(), may(dgo.PermissionAdministrator),
			may(dgo.PermissionBanMembers), sim.ID(i.User().ID) == sim.OwnerID))
	})
	german := botnode.Localize(dgo.LocaleGerman, map[string]string{"card": "karte", "of": "von"})
	type card struct {
		Of *string `desc:"Of what"`
	}
	botnode.Slash(b, "card", "A card", func(i *botnode.Interaction, _ card) error {
		if err := i.KV().Put("cards", []byte("1")); err != nil {
			return err
		}
		return i.Respond(dgo.MessageCreate{
			Flags: dgo.MessageFlagEphemeral, Embeds: []dgo.Embed{{Title: "Rank"}},
			Files:      []*dgo.File{dgo.NewFile("rank.txt", "", strings.NewReader("seven"))},
			Components: []dgo.LayoutComponent{dgo.NewActionRow(dgo.NewPrimaryButton("Rename", "rename"))},
		})
	}, german, botnode.Complete("of", func(_ *botnode.Interaction, typed string) ([]string, error) {
		return []string{typed + "a"}, nil
	}))
	b.Component("rename", func(i *botnode.Interaction) error {
		return i.Modal(dgo.ModalCreate{CustomID: "name", Title: "New name", Components: []dgo.LayoutComponent{
			dgo.NewLabel("Name", dgo.NewShortTextInput("text")),
		}})
	})
	b.Modal("name", func(i *botnode.Interaction) error {
		text := i.Submitted().Text("text")
		return i.UpdateMessage(dgo.MessageUpdate{Content: &text, Components: &[]dgo.LayoutComponent{}})
	})
	botnode.UserCommand(b, "Open ticket", func(i *botnode.Interaction, user dgo.User) error {
		api, err := i.REST()
		if err != nil {
			return err
		}
		if _, err = api.CreateGuildChannel(*i.GuildID(), dgo.GuildTextChannelCreate{Name: user.Username}); err != nil {
			return err
		}
		return i.Reply("opened")
	})
	botnode.On(b, "mentions", func(c *botnode.Context, e gateway.EventMessageCreate) error {
		if e.Author.Bot || len(e.Mentions) == 0 {
			return nil
		}
		return c.Replyf("%d mentions", len(e.Mentions))
	})
	return botnode.Program(b)
}

// promptDialogue has the lines to type, after "> ", and what dev prints.
const promptDialogue = `> @bot ask @user3, not @nobody or me@user4
bot: 2 mentions
> /me
bot: en-US admin=true bans=true app=false
> :as moderator
> :locale de
> /me
bot: de admin=false bans=true app=false
> :as app-owner
> /me
bot: de admin=false bans=false app=true
> :complete karte von=te
bot (choices): tea
> :complete card of=te
bot (choices): tea
> /card
bot (ephemeral): | Rank
     file rank.txt (5 B)
     [Rename] :click rename
> :click Rename
bot (modal): New name
     :submit name text="Name"
> :submit name txt=Ada
! modal "New name" has no input "txt"; its inputs are ["text"]
> :submit "New name" text=Ada
bot (edited, ephemeral): Ada
     | Rank
     file rank.txt (5 B)
> :menu Open ticket
! a name with spaces needs quotes: :menu "Open ticket"
> :menu Open ticket user3
! a name with spaces needs quotes: :menu "Open ticket" user3
> :menu "Open ticket" user3
bot: opened
> :channel user3
> :dm
> /me
bot to @owner: de admin=false bans=false app=true
> :kv
cards = 1
`

func TestDevShowsWhatDiscordShows(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var input, want, out, errs bytes.Buffer
		for line := range strings.Lines(promptDialogue) {
			if typed, is := strings.CutPrefix(line, "> "); is {
				input.WriteString(typed)
			} else {
				want.WriteString(line)
			}
		}
		input.WriteString(":kv botnode/commands/\n")
		o := dev.Options{Program: showcase, Stdin: &input, Stdout: &out, Stderr: &errs, Timeout: time.Minute}
		if err := dev.Run(t.Context(), o); err == nil {
			t.Error("refused lines don't fail the script")
		}
		got := regexp.MustCompile(`(?m)^\(request .*\n`).ReplaceAllString(out.String(), "")
		if got, _, _ = strings.Cut(got, "botnode/commands/global = "); got != want.String() {
			t.Errorf("got:\n%swant:\n%s%s", &out, &want, &errs)
		}
	})
}
