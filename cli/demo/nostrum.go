package demo

import (
	"fmt"
	"strings"
)

// quoted is an earlier measurement of another library, made elsewhere.
type quoted struct{ what, outage, lost string }

// nostrumKill is what kill -9 of the active node costs a bot that follows nostrum's guide "Multi-node"
// (guides/advanced/multi_node.md). The first row uses the guide's own configuration, and the second row the
// configuration that is most favourable to nostrum.
var nostrumKill = [...]quoted{
	{"nostrum, 5 s timeout (per its guide)", "5.43 s", "about 1,080"},
	{"nostrum, timeout 0 (best case)", "0.36-0.39 s", "69-74"},
}

// nostrumLines compares this run with nostrumKill, and marks which figures are quoted.
func nostrumLines(p palette, r *result) []string {
	row := func(what, outage, lost, session string) string {
		return "  " + pad(what, 36) + padLeft(outage, 13) + padLeft(lost, 15) + "   " + session
	}
	out := []string{
		"  " + p.bold("for comparison: failover with nostrum, the Elixir Discord library") + "  " +
			p.yellow("quoted, not measured here"),
		p.dim(row("", "outage", "events lost", "session")),
	}
	for _, q := range nostrumKill {
		out = append(out, row(q.what, q.outage, q.lost, "new (IDENTIFY), no state"))
	}
	lost := len(r.sum.Unanswered) + r.sum.Undeliverable
	session := "kept (RESUME), with its state"
	if r.sum.Identifies > shards {
		session = "new (IDENTIFY)"
	}
	out = append(out, p.bold(row("botnode, this run", short(r.kill.own), thousands(lost), session)))
	for _, l := range conditions(r.cpus) {
		out = append(out, "  "+p.dim(l))
	}
	return out
}

// conditions describes both setups, so that readers don't take the figures for one measurement.
func conditions(cpus int) []string {
	const text = `nostrum: commit e63a62f, OTP 25, three BEAM nodes on one 2-core machine, a fake gateway on
loopback with TLS, 1 shard, 200 events/s; time from kill -9 of the active node to the first event
after it (5.43 s: median of 5). The timeout is how long the others wait before they start the bot.
botnode: this machine (%s for nodes and simulator), loopback without TLS, %d shards,
%d events/s; longest time between two answers on any shard that the killed leader ran.`
	return strings.Split(fmt.Sprintf(text, count(cpus, "core"), shards, rate), "\n")
}
