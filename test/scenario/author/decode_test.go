package author

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// TestWhatDisgoCannotRead: a handler isn't tried again at an event that can't be decoded,
// and holds up nothing; an interaction of that kind leaves no dead letter.
func TestWhatDisgoCannotRead(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		b := botnode.New()
		names, used := make(chan string, 4), make(chan uint64, 4)
		botnode.On(b, "channels", func(_ *botnode.Context, e gateway.EventChannelCreate) error {
			names <- e.Name()
			return nil
		})
		botnode.On(b, "commands", func(_ *botnode.Context, e gateway.EventInteractionCreate) error {
			used <- uint64(e.Channel().ID())
			return nil
		})
		c := start(t, just(b), setup{})
		guild := c.sim.GuildIDs()[0]
		send := func(event, d string) {
			t.Helper()
			d = strings.ReplaceAll(d, "GUILD", guild.String())
			if n, err := c.sim.Dispatch(guild, event, json.RawMessage(d)); n != 1 || err != nil {
				t.Fatal(n, err)
			}
		}
		const command = `"id":"5","application_id":"2","token":"secret","type":2,"guild_id":"GUILD","user":{"id":"5"}`
		send("CHANNEL_CREATE", `{"id":"71","guild_id":"GUILD","type":77,"name":"secret"}`)
		send("CHANNEL_CREATE", `{"id":"72","guild_id":"GUILD","type":0,"name":"next"}`)
		send("INTERACTION_CREATE", `{`+command+`,"data":{"id":"3","name":"x","type":9},"channel":{"id":"72","type":0}}`)
		send("INTERACTION_CREATE",
			`{`+command+`,"data":{"id":"3","name":"x","type":1},"channel":{"id":"73","type":15}}`)
		send("INTERACTION_CREATE",
			`{`+command+`,"member":{"user":{"id":"5"},"roles":[{"id":"8"}]},"data":{"id":"3","name":"x","type":1},"channel":{"id":"74","type":0}}`)
		if name := <-names; name != "next" {
			t.Errorf("the next channel: %q", name)
		}
		// Interactions wait for nobody, so that either may be first.
		if one, other := <-used, <-used; min(one, other) != 73 || max(one, other) != 74 {
			t.Errorf("commands were used in %d and %d", one, other)
		}
		c.settle()
		dead := c.deadLetters()
		if len(dead) != 1 || !strings.Contains(dead[0].Err,
			`CHANNEL_CREATE as gateway.EventChannelCreate: unsupported value in field "type"`) {
			t.Errorf("dead letters: %+v", dead)
		}
		for code, want := range map[string]int{"handler_failed": 1, "interaction_unreadable": 1} {
			if got := c.warnings(code).Len(); got != want {
				t.Errorf("%s is logged %d times, want %d", code, got, want)
			}
		}
		for _, line := range c.logs.All() {
			if text, _ := json.Marshal(line.ContextMap()); strings.Contains(string(text), "secret") {
				t.Errorf("a value is in the log: %s", text)
			}
		}
	})
}
