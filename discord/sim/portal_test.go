package sim_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// TestNewApplication may ask for no privileged intent before it is switched on.
func TestNewApplication(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const content, guilds = 1 << 15, 1
		srv := start(t, sim.Options{NewApplication: true, IdentifyWindow: time.Nanosecond})
		try := func(intents int64) *client {
			c := srv.greeted()
			c.send(2, identify(srv.Token(), intents))
			return c
		}
		want(t, "close code", try(guilds|content).closed(), 4014)
		try(guilds).ready()
		portal := func(body string, status int) {
			t.Helper()
			want(t, "answer to "+body, srv.do("POST", srv.URL()+"/_sim/intents", strings.NewReader(body)).status,
				status)
		}
		portal(`{}`, http.StatusBadRequest)
		want(t, "close code", try(guilds|content).closed(), 4014)
		portal(`{"disallowed":0}`, http.StatusOK)
		try(guilds | content).ready()
		portal(`{"disallowed":"message_content"}`, http.StatusOK)
		want(t, "close code", try(guilds|content).closed(), 4014)
		portal(`{"disallowed":"none"}`, http.StatusOK)
		try(guilds | content).ready()
	})
}

// TestChannelInfo: Discord's documents ask for fields; whether it closes without is a switch.
func TestChannelInfo(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		for _, strict := range []bool{false, true} {
			srv := start(t, sim.Options{Switches: sim.Switches{ChannelInfoFields: strict}})
			guild := srv.GuildIDs()[0]
			c := login(t, srv, all).guilds(2)
			c.send(43, m{"guild_id": guild, "fields": []string{"status"}})
			c.event("CHANNEL_INFO")
			if c.send(43, m{"guild_id": guild}); strict {
				want(t, "close code", c.closed(), 4002)
			} else {
				c.event("CHANNEL_INFO")
			}
		}
	})
}

// TestChannelsThatNobodyKnows: a type that no document names, and threads that change as channels do.
func TestChannelsThatNobodyKnows(t *testing.T) {
	o := sim.Options{Guilds: 1, Threads: 3, Switches: sim.Switches{ChannelType: 99, ThreadChannels: true}}
	onServer(t, o, func(t *testing.T, srv *server) {
		c := login(t, srv, all).guilds(1)
		for kind, sent := range map[string][2]string{"channel": {"CHANNEL_CREATE", `"type":99`},
			"thread": {"CHANNEL_UPDATE", `"type":11`}} {
			srv.must(srv.Mutate(kind, 40))
			for !strings.Contains(string(c.event(sent[0]).D), sent[1]) { // it fails when nothing comes any more
				continue
			}
		}
	})
}
