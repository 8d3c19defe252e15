package released

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/gorilla/websocket"
	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/trust"
)

// TestReleasedCachesAreServed: a client of the proxy gets the objects that write-caches has had the released program
// store, those of the snapshot and those of the log. Each has its guild_id, without which discord.py crashes.
func TestReleasedCachesAreServed(t *testing.T) {
	eachDirectory(t, "caches", func(t *testing.T, n joe, _ string) {
		var got []string
		for _, guild := range n.guildsAtProxy(t) {
			got = append(got, objectsOfWriteCaches(guild)...)
		}
		slices.Sort(got)
		var want []string
		for _, half := range []string{"after", "before"} {
			for _, list := range listsOfWriteCaches {
				want = append(want, half+" in "+list+", with its guild_id: true")
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("the guilds have\n%q, want\n%q", got, want)
		}
	})
}

var listsOfWriteCaches = []string{"guild_scheduled_events", "soundboard_sounds", "stage_instances", "stickers"}

func objectsOfWriteCaches(guild gjson.Result) (objects []string) {
	for _, list := range listsOfWriteCaches {
		for _, object := range guild.Get(list).Array() {
			half := object.Get("name").Str + object.Get("topic").Str
			if half == "before" || half == "after" {
				hasGuild := object.Get("guild_id").Str == guild.Get("id").Str
				objects = append(objects, fmt.Sprintf("%s in %s, with its guild_id: %v", half, list, hasGuild))
			}
		}
	}
	return objects
}

// guildsAtProxy logs in at joe's proxy, and returns the GUILD_CREATE of each guild that READY names.
func (n joe) guildsAtProxy(t *testing.T) (guilds []gjson.Result) {
	t.Helper()
	key, hash := trust.NewClientKey(1)
	_, err := n.Apply(t.Context(), func(*fsm.State) fsm.Command {
		return &fsm.PutClientKey{Bot: "default", Key: fsm.ClientKey{Name: "c", Hash: hash, Rights: fsm.RightEvents, At: 1}}
	})
	must(t, err)
	dialer := websocket.Dialer{NetDialContext: n.host.DialContext}
	ws, _, err := dialer.Dial("ws://"+n.proxy+"/?v=10", nil)
	must(t, err)
	defer func() { _ = ws.Close() }()
	identify := map[string]any{"token": key, "intents": discord.IntentsDefault}
	must(t, ws.WriteJSON(map[string]any{"op": discord.OpIdentify, "d": identify}))
	must(t, ws.SetReadDeadline(time.Now().Add(20*time.Second))) // no heartbeat is due yet
	for count := -1; len(guilds) != count; {
		var event struct {
			T string
			D json.RawMessage
		}
		must(t, ws.ReadJSON(&event))
		switch event.T {
		case discord.EventReady:
			count = len(gjson.GetBytes(event.D, "guilds").Array())
		case discord.EventGuildCreate:
			guilds = append(guilds, gjson.ParseBytes(event.D))
		}
	}
	return guilds
}
