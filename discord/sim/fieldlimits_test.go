package sim_test

import (
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

func TestNameAndTopicHaveLimitsOfTheirOwn(t *testing.T) {
	roomy := map[string]sim.Limit{"channels.edit": {Requests: 20, Window: time.Minute}}
	onServer(t, sim.Options{Limits: roomy, Latency: -1}, func(t *testing.T, srv *server) {
		channel := srv.TextChannels(srv.GuildIDs()[0])[0]
		thread, err := srv.CreateThread(channel, "help")
		srv.must(err)
		edit := func(id sim.ID, body m) answer { return call(t, srv, "PATCH", "/channels/"+id.String(), body) }
		for _, id := range []sim.ID{channel, thread} {
			want(t, "first name", edit(id, m{"name": "a"}).status, 200)
			want(t, "second name", edit(id, m{"name": "b"}).status, 200)
			third := edit(id, m{"name": "c"})
			want(t, "third name", third.status, 429)
			want(t, "its wait", third.header.Get("Retry-After"), "600")
			want(t, "the route's slots", third.header.Get("X-RateLimit-Remaining"), "17")
			want(t, "another field", edit(id, m{"name": "b", "rate_limit_per_user": 5}).status, 200)
		}
		want(t, "name and topic", edit(channel, m{"name": "c", "topic": "z"}).status, 429)
		want(t, "first topic", edit(channel, m{"topic": "a"}).status, 200)
		want(t, "second topic", edit(channel, m{"topic": "b"}).status, 200)
		want(t, "third topic", edit(channel, m{"topic": "c"}).status, 429)
	})
}

func TestNoRouteLimitsAllowsAnyRename(t *testing.T) {
	onServer(t, sim.Options{NoRouteLimits: true}, func(t *testing.T, srv *server) {
		path := "/channels/" + srv.TextChannels(srv.GuildIDs()[0])[0].String()
		for _, name := range []string{"a", "b", "c"} {
			want(t, name, call(t, srv, "PATCH", path, m{"name": name}).status, 200)
		}
	})
}
