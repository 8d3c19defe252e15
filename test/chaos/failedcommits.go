//go:build unix

package chaos

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/botnode/botnode/internal/testkit/testbot"
)

// silencing are the beginnings of the kinds of fault that end a node's process without warning, pause it, or keep its
// requests from Discord. A SIGTERM isn't among them, and neither is a fault between the nodes.
var silencing = []string{
	"kill", "stop", "sick-stall", "op-to-dead", "op-to-paused", "member-remove", "member-wipe",
	"disk-error", "disk-full", "disk-power",
	"net-all", "net-discord", "net-drop-discord", "net-thin", "dc-block", "dc-outage", "rest-cut",
}

// judgeFailedCommits checks that no command in Go has committed whose user saw it fail, as long as the node that ran it
// lived and reached Discord.
func (c *commands) judgeFailedCommits(ctx context.Context) {
	if c.r.o.untimed {
		return // a starved node is as good as paused
	}
	acknowledged := c.acknowledged()
	runners := c.r.keys(ctx, testbot.RanOnPrefix)
	for _, x := range c.all {
		runner, hasCommitted := runners[testbot.RanOnPrefix+strconv.Itoa(x.n)]
		if !hasCommitted || acknowledged[x.id] || c.r.wasSilenced(runner, span{x.at, x.at.Add(answerWindow)}) {
			continue
		}
		c.r.violate("/%s %d of %.1fs has failed for its user, and has committed, though %s lived and reached Discord",
			x.name, x.n, c.r.since(x.at), runner)
		c.logRequests(x)
	}
}

// wasSilenced reports whether a fault may have kept a node's requests from Discord in a span of time.
func (r *run) wasSilenced(id string, during span) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.records, func(x record) bool {
		isOfKind := func(beginning string) bool { return strings.HasPrefix(x.kind.name, beginning) }
		isNamed := func(name string) bool { return strings.Contains(x.what, name) }
		hitsNode := isNamed(id) || !slices.ContainsFunc(names, isNamed)
		end := x.end
		if x.kind.ofDiscord() {
			end = end.Add(discordRest)
		}
		return slices.ContainsFunc(silencing, isOfKind) && hitsNode && during.meets(span{x.begun, end})
	})
}
