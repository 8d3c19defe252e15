package status

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/botnode/botnode/admin/api"
)

// BanProblems names the routes that Cloudflare refuses to a node. bans has the end of each ban, by bot and route.
func BanProblems(node string, bans map[string]map[string]time.Time) (problems []api.Problem) {
	for _, bot := range slices.Sorted(maps.Keys(bans)) {
		for _, route := range slices.Sorted(maps.Keys(bans[bot])) {
			end := bans[bot][route].UTC().Format(time.DateTime)
			problems = append(problems, api.Problem{
				Code: "rest_banned",
				Message: fmt.Sprintf("bot %s: Cloudflare, in front of Discord, has banned node %s from %s until %s UTC",
					bot, node, route, end),
				Hint: "the node lets a request through once a minute, and goes on when Discord answers one. " +
					"discord.js waits until that time by itself, unless you run `botnode worker restart`. " +
					"To avoid the next ban, make fewer such requests",
			})
		}
	}
	return problems
}
