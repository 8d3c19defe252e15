package status

import (
	"fmt"
	"net/http"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/rest"
)

// FailureProblems names the routes on which all of a node's requests have failed for LongDelay. failing has them by bot
// and route.
func FailureProblems(node string, failing map[string]map[string]rest.Failing) []api.Problem {
	return problemsByBot(failing, func(bot, route string, f rest.Failing) api.Problem {
		result := fmt.Sprintf("Discord answers %d", f.Status)
		hint := "Discord may have an outage: see discordstatus.com"
		switch f.Status {
		case 0:
			result = "Discord doesn't answer"
			hint += ", and check the machine's network"
		case http.StatusTooManyRequests:
			hint = "that is a rate limit, which the bot would meet without botnode too; make fewer such requests"
		}
		return api.Problem{
			Code: "requests_failing", Hint: hint,
			Message: fmt.Sprintf("bot %s: on node %s each try of %s has failed for %v (%d so far): %s",
				bot, node, route, f.Last.Sub(f.First).Truncate(time.Second), f.Tries, result),
		}
	})
}
