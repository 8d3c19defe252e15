package status

import (
	"fmt"

	"github.com/botnode/botnode/admin"
)

// Elsewhere returns a problem if a bot's configured Discord address differs from the one that its node
// was started with, usually after a trial with a simulated Discord. Otherwise ok is false.
func Elsewhere(p *Program, api string) (problem admin.Problem, ok bool) {
	if p.API == "" || api == p.API {
		return problem, false
	}
	return admin.Problem{
		Code:    "config_differs",
		Message: fmt.Sprintf("bot %s speaks to Discord at %s, as its configuration says, and this node was started for %s", p.Bot, api, p.API),
		Hint: "for another Discord start the node with another --data-dir; to take the bot along, `botnode config set discord_api=" + p.API +
			"` and `botnode shard renew N` for each shard; to stay, start the nodes with --discord-api " + api,
	}, true
}
