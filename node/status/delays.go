package status

import (
	"fmt"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/base/plural"
)

// LongDelay is how long a request may wait inside a node before that is a problem.
const LongDelay = 30 * time.Second

// delayHints has the remedy for each cause.
var delayHints = map[rest.Cause]string{
	rest.ForNode:    "run `botnode debug bundle`, and report this",
	rest.ForLimit:   "the bot would wait for them without botnode too; to wait less, make fewer such requests",
	rest.ForBan:     "see the problem rest_banned",
	rest.ForCluster: "check the other nodes, the network between them, and their disks",
	rest.ForFiles:   "check the nodes' disks, the network between them, and how much the bot writes",
	rest.ForEarlier: "see what that request waits for, with `botnode why`",
	rest.ForBuffers: "make fewer uploads at once",
}

// DelayProblems says what requests have waited for inside a node for LongDelay. delayed has them by bot.
func DelayProblems(node string, delayed map[string]map[rest.Cause]rest.Delayed) []api.Problem {
	return problemsByBot(delayed, func(bot string, cause rest.Cause, d rest.Delayed) api.Problem {
		problem := api.Problem{
			Code: "requests_wait", Hint: delayHints[cause],
			Message: fmt.Sprintf("bot %s has %s waiting on node %s for %s; the oldest, %s, has waited %v",
				bot, plural.Of(d.Requests, "request"), node, cause, d.Route, d.Longest.Truncate(time.Second)),
		}
		if cause == rest.ForLimit {
			problem.Code = "requests_rate_limited"
		}
		return problem
	})
}
