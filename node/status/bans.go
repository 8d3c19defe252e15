package status

import (
	"fmt"
	"time"

	"github.com/botnode/botnode/admin/api"
)

// BanProblems names the routes that Cloudflare refuses to a node. bans has the end of each ban, by bot and route.
func BanProblems(node string, bans map[string]map[string]time.Time) []api.Problem {
	return problemsByBot(bans, func(bot, route string, end time.Time) api.Problem {
		return api.Problem{
			Code: "rest_banned",
			Message: fmt.Sprintf("bot %s: Cloudflare, in front of Discord, has banned node %s from %s until %s UTC",
				bot, node, route, end.UTC().Format(time.DateTime)),
			Hint: "the node lets a request through once a minute, and goes on when Discord answers one. " +
				"discord.js waits until that time by itself, unless you run `botnode worker restart`. " +
				"To avoid the next ban, make fewer such requests",
		}
	})
}
