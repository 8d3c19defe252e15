package node_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/logtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestIntentIsTakenAway: the bot goes on with the others, says which handlers lack what, and gets the intent back.
func TestIntentIsTakenAway(t *testing.T) {
	const content, members = discord.IntentMessageContent, discord.IntentGuildMembers
	const all = discord.IntentsDefault | content | members
	for name, end := range map[string]sim.Fault{
		"connections are closed": {Kind: "close", Code: int(discord.CloseDisallowedIntents)},
		"at the next session":    {Kind: "close", Code: int(discord.CloseSessionTimedOut)},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			log := logtest.New(t)
			l, ctx := greeter(t, log, sim.Options{Shards: 2, MaxConcurrency: 2}, discord.EventMessageCreate, all)
			having := func(intents discord.Intents) (n int) {
				for _, s := range l.Discord().LiveSessions() {
					if discord.Intents(s.Intents) == intents {
						n++
					}
				}
				return n
			}
			must(t, l.WaitSettled(ctx))
			l.Discord().DisallowIntents(int64(content))
			must(t, l.Discord().Inject(end))
			wait.Until(t, "both shards go on with the other intents", func() bool { return having(all&^content) == 2 })
			problem(ctx, t, l.Node("joe"), "intents_withheld", "message_content for handler greet",
				"Message Content Intent", "`botnode config set intents=default,guild_members,-message_content`")
			wait.Until(t, "the log says what the status does", func() bool {
				return strings.Contains(fmt.Sprint(coded(log, "intents_withheld")), "handler greet")
			})
			wait.Until(t, "a successor has asked in vain", func() bool {
				st, err := l.Node("joe").Status(ctx)
				return err == nil && st.Bots[0].RefusedSession != "" && st.Bots[0].ShardsByState["ready"] == 2
			})

			l.Discord().DisallowIntents(0)
			_, err := l.Node("joe").Admin().Sessions.RenewShard(ctx, "default", 0)
			must(t, err)
			wait.Until(t, "the intent is back", func() bool {
				return having(all) == 2 && !hasProblem(labtest.Status(ctx, t, l.Node("joe")), "intents_withheld")
			})
		})
	}
}
