package cluster

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
)

func TestForgettingAnUnknownID(t *testing.T) {
	for want, res := range map[string]api.Forgotten{
		"the id is wrong": {Remains: []api.Remainder{{Kind: "store"}, {Kind: "backups"}}},
		"from 0 events":   {Remains: []api.Remainder{{Kind: "members"}}},
		"1 dead letter ":  {DeadLetters: 1},
	} {
		if got := erasedText(&res); !strings.Contains(got, want) {
			t.Errorf("%+v: %s", res, got)
		}
	}
}
