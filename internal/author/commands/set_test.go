package commands

import (
	"encoding/json"
	"strings"
	"testing"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"
)

func TestHashFollowsDefinitionsAndApplication(t *testing.T) {
	t.Parallel()
	defs := func(more ...dgo.ApplicationCommandCreate) []dgo.ApplicationCommandCreate {
		return append([]dgo.ApplicationCommandCreate{
			dgo.SlashCommandCreate{Name: "greet", Description: "x"}, dgo.SlashCommandCreate{Name: "config", Description: "x"},
		}, more...)
	}
	hash := func(app snowflake.ID, defs []dgo.ApplicationCommandCreate) string {
		h, err := hashOf(app, defs)
		if err != nil {
			t.Fatal(err)
		}
		return h
	}
	one := hash(1, defs())
	if one != hash(1, defs()) {
		t.Error("equal definitions have different hashes")
	}
	if one == hash(2, defs()) {
		t.Error("two applications have one hash")
	}
	other := defs(dgo.UserCommandCreate{Name: "who"})
	if one == hash(1, other) {
		t.Error("different definitions have one hash")
	}
	if b, err := json.Marshal(other[2]); err != nil || !strings.Contains(string(b), `"type":2`) {
		t.Errorf("a user command: %s, %v", b, err)
	}
}
