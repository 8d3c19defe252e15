package discordcheck

import (
	"context"
	"slices"
	"strings"

	"github.com/botnode/botnode/cache/roundtrip"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/base/plural"
)

// rebuildGuilds caches each guild that the first session has got, and compares what a node would rebuild of it with
// what Discord has sent.
func (c *checker) rebuildGuilds(context.Context) (string, error) {
	var fields []string
	guilds := 0
	for _, e := range c.sessions.conns[0].received().events {
		if e.kind != discord.EventGuildCreate || e.data.Get("unavailable").Bool() {
			continue
		}
		guilds++
		differences, err := roundtrip.Check([]byte(e.data.Raw))
		if err != nil {
			return "", failf("a server isn't valid JSON") // err may quote it
		}
		for _, d := range differences {
			fields = append(fields, d.Field)
		}
	}
	if len(fields) > 0 {
		slices.Sort(fields)
		return "", failf("a node would rebuild these fields wrongly: %s", strings.Join(slices.Compact(fields), ", "))
	}
	return "a node would rebuild each field of " + plural.Of(guilds, "server"), nil
}
