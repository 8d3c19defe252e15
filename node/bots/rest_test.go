package bots

import (
	"testing"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
)

func TestRangeOfShardsHasItsShareOfTheGlobalLimit(t *testing.T) {
	const relay = "http://127.0.0.1:1/api/v10"
	discord := fsm.DefaultConfig().API
	for _, tt := range []struct {
		api, shards   string
		setting, want int
	}{
		{discord, "auto", 0, 50},
		{discord, "manual", 0, 50},
		{discord, "16", 0, 50},
		{discord, "0-15/16", 0, 50},
		{discord, "8-15/16", 0, 25},
		{discord, "0-2/4", 0, 37},
		{discord, "3-3/4", 0, 12},
		{discord, "7-7/64", 0, 1},
		{discord, "8-15/16", 600, 600},
		{relay, "auto", 0, rest.OnDemand(50)},
		{relay, "8-15/16", 0, rest.OnDemand(25)},
		{relay, "8-15/16", 600, 600},
	} {
		if got := globalLimit(&fsm.Config{API: tt.api, Shards: tt.shards, RESTPerSecond: tt.setting}); got != tt.want {
			t.Errorf("shards %s at %s, rest_per_second %d: limit %d, want %d",
				tt.shards, tt.api, tt.setting, got, tt.want)
		}
	}
}
