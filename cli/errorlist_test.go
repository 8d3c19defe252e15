package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/testkit/wait"
)

func TestErrorsCountTheBotAsNoUser(t *testing.T) {
	onWorkerBed(t, 0, func(b *workerBed) {
		joe := b.lab.Node("joe")
		var self discord.Snowflake
		var listed fsm.ErrorList
		fail := func(user discord.Snowflake, count uint64) {
			joe.ErrorRecorder().Record(&story.Record{
				Event: story.Event{Bot: DefaultBot, User: user},
				Runs:  []story.Run{{Handler: "chat", End: story.Failed, Err: "no", Began: time.Now()}},
			})
			wait.Until(b, "the error is listed", func() bool {
				_, err := joe.Bot(DefaultBot, func(bot *fsm.Bot) {
					self = bot.Cache().SelfID()
					listed = bot.Errors()
				})
				return err == nil && len(listed) == 1 && listed[0].Count == count
			})
		}
		fail(7, 1)
		fail(self, 2)
		if users := listed[0].Users.Count(); self == 0 || users != 1 {
			t.Errorf("the errors of one user and of the bot, %d, count as those of %d users", self, users)
		}
	})
}

func TestGroupOfRefusedTokensHasAHint(t *testing.T) {
	for title, wantsHint := range map[string]bool{
		"botnode refused GET /gateway/bot with 401: no key (client_key)": true,
		"Discord refused GET /users/@me: 401 with code 0":                false,
	} {
		var out strings.Builder
		g := api.ErrorGroup{Kind: api.ErrorRefused, Latest: api.Happening{Message: title}}
		(&printer{out: &out}).printErrorGroup(&g)
		if strings.Contains(out.String(), "take the token from DISCORD_TOKEN") != wantsHint {
			t.Errorf("got\n%s", &out)
		}
	}
}
