package author

import (
	"errors"
	"fmt"
	"testing"

	dgo "github.com/disgoorg/disgo/discord"
	disgorest "github.com/disgoorg/disgo/rest"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

func installable() *botnode.Bot {
	b := botnode.New()
	anywhere := b.With(botnode.UserInstall())
	where := func(i *botnode.Interaction, _ struct{}) error {
		refused := botnode.Refused(i.SendMessage(i.Origin().Channel, botnode.Text("hello")))
		owner := i.AuthorizingIntegrationOwners()[dgo.ApplicationIntegrationTypeUserInstall]
		return i.Announcef("%d %d %d %v", i.Interaction.Context(), i.Origin().Guild, owner, refused)
	}
	botnode.Slash(b, "plain", "x", where)
	botnode.Slash(anywhere, "where", "x", where)
	botnode.Slash(anywhere, "guilds", "x", where, botnode.GuildOnly())
	botnode.Slash(anywhere, "long", "x", func(i *botnode.Interaction, _ struct{}) error {
		err, sent := errors.Join(i.Defer(false), i.Reply("first")), 0
		for err == nil && sent < 7 {
			if err = i.Reply("more"); err == nil {
				sent++
			}
		}
		text := fmt.Sprint(sent, " follow-ups, limited: ", disgorest.IsJSONErrorCode(err, 40094))
		_, err = i.Edit(dgo.MessageUpdate{Content: &text})
		return err
	})
	botnode.MessageCommand(anywhere, "Quote", func(i *botnode.Interaction, m dgo.Message) error {
		sure := botnode.Text("Sure?").AddActionRow(dgo.NewPrimaryButton("Yes", "yes"))
		return i.Ask("quote", botnode.Question{Message: sure}, m.Content)
	})
	botnode.OnAnswer(b, "quote", func(_ *botnode.Context, text string, a botnode.Answer) error {
		return a.Click.Announce("> " + text)
	})
	return b
}

func TestUserInstalls(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, installable, botnodetest.Shards(2))
		ada := tb.Member(0)
		ada.Command("where", nil).Expect(fmt.Sprintf("0 %d 0 false", ada.Guild))
		ada.Command("long", nil).Expect("7 follow-ups, limited: false")
		for context, there := range map[int]*botnodetest.User{0: ada.InForeignGuild(), 2: ada.InGroupDM()} {
			there.Command("where", nil).Expect(fmt.Sprintf("%d %d %d true", context, there.Guild, ada.ID))
			there.Command("long", nil).Expect("5 follow-ups, limited: true")
			there.MessageCommand("Quote", there.Say("tea")).Expect("Sure?")
			there.Click("Yes").Expect("> tea")
		}
		ada.InForeignGuild().Command("guilds", nil).ExpectContains("true")
		for name, channel := range map[string]sim.ID{"plain": sim.ForeignChannel, "guilds": sim.GroupDM} {
			_, err := tb.Discord().Interact(sim.Interact{Name: name, Channel: channel})
			if !errors.Is(err, sim.ErrRefused) {
				t.Errorf("/%s is offered where it shouldn't be: %v", name, err)
			}
		}
	})
}
