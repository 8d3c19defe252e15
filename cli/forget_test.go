package cli

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/admin"
)

func TestForgettingAnUnknownID(t *testing.T) {
	for want, res := range map[string]admin.Forgotten{
		"check the id":   {Remains: []admin.Remainder{{Kind: "store"}, {Kind: "backups"}}},
		"from 0 events":  {Remains: []admin.Remainder{{Kind: "members"}}},
		"1 dead letter ": {DeadLetters: 1},
	} {
		if got := erasedText(&res); !strings.Contains(got, want) {
			t.Errorf("%+v: %s", res, got)
		}
	}
}
