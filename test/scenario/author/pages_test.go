package author

import (
	"strings"
	"testing"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/untyped"
)

// bookBot's /read shows as many pages as the store says.
func bookBot() *botnode.Bot {
	b := botnode.New()
	book := botnode.Pages(b, strings.Repeat("n", 20),
		func(i *botnode.Interaction, page int, title string) (dgo.MessageCreate, int, error) {
			pages, err := botnode.Get[int](i.KV(), "pages")
			return botnode.Text("%s, page %d", title, page), pages, err
		})
	untyped.Slash(b, dgo.SlashCommandCreate{Name: "read", Description: "Shows a book", Options: []dgo.ApplicationCommandOption{
		dgo.ApplicationCommandOptionString{Name: "title", Description: "Which"},
	}}, func(i *botnode.Interaction) error { return book(i, i.Options().String("title")) })
	return b
}

func TestPagesTurnAfterAKill(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, bookBot, botnodetest.Nodes(3))
		tb.PutKV("pages", "3")
		ada, bob := tb.Member(0), tb.Member(0)
		title := "a/b %2F " + bob.Mention()
		ada.Command("read", map[string]any{"title": title}).Expect(title + ", page 0").Components("Next").Pings()
		ada.Click("Next").Expect(title+", page 1").Edited().Components("Previous", "Next")
		tb.Settle()
		tb.Kill(tb.Owner(0))
		bob.Click("Next").Expect("Only the user who asked can turn these pages.").Ephemeral()
		ada.Click("Next").ExpectContains(title+", page 2", "3 / 3").Components("Previous")
		tb.Settle()
		tb.PutKV("pages", "1")
		ada.Click("Previous").Expect(title + ", page 0").Components()
	})
}

func TestArgumentOfPagesHasALimit(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, bookBot)
		tb.PutKV("pages", "2")
		ada := tb.Member(0)
		for _, title := range []string{"", strings.Repeat("é", 48)} {
			ada.Command("read", map[string]any{"title": title}).Expect(title + ", page 0")
			ada.Click("Next").Expect(title + ", page 1")
		}
		ada.Command("read", map[string]any{"title": strings.Repeat("é", 49)}).ExpectContains("at most 48").Ephemeral()
	})
}
