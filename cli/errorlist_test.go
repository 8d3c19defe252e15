package cli

import (
	"testing"
	"time"

	"github.com/botnode/botnode/cli/input"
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
				Event: story.Event{Bot: input.DefaultBot, User: user},
				Runs:  []story.Run{{Handler: "chat", End: story.Failed, Err: "no", Began: time.Now()}},
			})
			wait.Until(b, "the error is listed", func() bool {
				_, err := joe.Bot(input.DefaultBot, func(bot *fsm.Bot) {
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
