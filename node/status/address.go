package status

import (
	"fmt"

	"github.com/botnode/botnode/admin/api"
)

// APIMismatch returns a problem if a bot's configured Discord address differs from the one that its node
// was started with, usually after a trial with a simulated Discord. Otherwise ok is false.
func APIMismatch(p *Requirements, configured string) (problem api.Problem, ok bool) {
	if p.API == "" || configured == p.API {
		return problem, false
	}
	return api.Problem{
		Code: "config_differs",
		Message: fmt.Sprintf("bot %s is configured for the Discord API at %s, but this node was started with %s",
			p.Bot, configured, p.API),
		Hint: "to switch the bot to the new address, run `botnode config set discord_api=" + p.API + "`, " +
			"then `botnode shard renew N` for each shard. To start over with no data instead, " +
			"use another --data-dir. To keep the old address, " + nodeFlagCure("discord-api", configured),
	}, true
}
