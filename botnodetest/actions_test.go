package botnodetest_test

import (
	"fmt"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/internal/testkit/faket"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// quiz has choices, a duration, translations and a modal for each user, and greets a guild.
func quiz() *botnode.Bot {
	b := botnode.New()
	type question struct {
		Right int           `desc:"The right answer" choices:"A=0,Other=1"`
		Time  time.Duration `desc:"How long"`
	}
	german := botnode.Localize(dgo.LocaleGerman, map[string]string{
		"quiz": "raten", "add": "neu", "right": "richtig", "Other": "Andere",
	})
	botnode.Slash(b.Group("quiz", "Quizzes", german), "add", "Add one", func(i *botnode.Interaction, q question) error {
		return i.Reply(fmt.Sprint(q.Right, " ", q.Time))
	})
	botnode.Slash(b, "form", "form", func(i *botnode.Interaction, _ struct{}) error {
		id := "form/" + i.User().Username
		return i.Modal(dgo.ModalCreate{CustomID: id, Title: "Sign up", Components: []dgo.LayoutComponent{
			dgo.NewLabel("Name", dgo.NewShortTextInput("name").WithRequired(true).WithMaxLength(5)),
			dgo.NewLabel("Team", dgo.NewShortTextInput("team").WithRequired(true).WithValue("red")),
			dgo.NewLabel("Note", dgo.NewShortTextInput("note").WithRequired(false)),
		}})
	})
	b.Modal("form/{user}", func(i *botnode.Interaction) error {
		form := i.Submitted()
		return i.Reply(form.CustomID + " " + form.Text("name") + " " + form.Text("team"))
	})
	botnode.On(b, "invited", func(c *botnode.Context, e gateway.EventGuildCreate) error {
		if !c.Invited() {
			return nil
		}
		return c.KV().Put("in", []byte("yes"))
	})
	botnode.On(b, "removed", func(c *botnode.Context, _ gateway.EventGuildDelete) error {
		return c.KV().Put("in", []byte("no"))
	})
	return b
}

func TestOptionsTakeLabelsDurationsAndTranslations(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, quiz)
		tb.Command("quiz add", map[string]any{"right": "A", "time": 90 * time.Minute}).Expect("0 1h30m0s")
		tb.Command("quiz add", map[string]any{"right": 1, "time": time.Hour + 5*time.Second}).Expect("1 1h0m5s")
		german := tb.Member(0).WithLocale("de")
		german.Command("raten neu", map[string]any{"richtig": "Andere", "time": 48 * time.Hour}).Expect("1 48h0m0s")
		german.Command("quiz add", map[string]any{"right": "Other", "time": "10s"}).Expect("1 10s")
	})
}

func TestSubmitFindsTheUsersModalByTitle(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, quiz)
		ada, bob := tb.Member(0), tb.Member(0)
		ada.Command("form", nil)
		bob.Command("form", nil)
		ada.Submit("Sign up", map[string]string{"name": "Ada"}).Expect("form/" + ada.Name + " Ada red")
		bob.Submit("form/unopened", map[string]string{"team": "blue"}).Expect("form/unopened  blue")
	})
}

func TestStepsThatDiscordWouldRefuseFail(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		failure(t, func(ft *faket.T) {
			tb := simbot.Start(ft, quiz)
			tb.Command("form", nil).ExpectModal("Sign up")
			submit := func(id, text string) func() {
				return func() { tb.Submit("Sign up", map[string]string{id: text}) }
			}
			failEach(t, ft, map[string]func(){
				`no input "age"; its inputs are ["name" "team" "note"]`: submit("age", "7"),
				`requires input "name"`:                                 submit("note", "hello"),
				"with a length of at most 5, got length 6":              submit("name", "Adaada"),
				`one of ["A" "Other"], got "Andere"`: func() {
					tb.Command("quiz add", map[string]any{"right": "Andere"})
				},
				"with RemoveBot first":  func() { tb.InviteBot(tb.GuildIDs()[0]) },
				"from Cluster.GuildIDs": func() { tb.RemoveBot(tb.Bot().ID) },
			})
		})
	})
}

func TestTheBotIsRemovedAndInvited(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, quiz)
		guild := tb.GuildIDs()[0]
		tb.RemoveBot(guild)
		if in := tb.KV("in"); in != "no" {
			t.Errorf("after the removal: %q", in)
		}
		tb.InviteBot(guild)
		if in := tb.KV("in"); in != "yes" {
			t.Errorf("after the invitation: %q", in)
		}
	})
}
