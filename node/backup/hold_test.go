package backup

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/fsm"
)

func TestDifference(t *testing.T) {
	const api = "https://discord.example/api"
	s := fsm.NewState()
	if _, err := s.Apply(fsm.Encode(s.Generation, &fsm.Configure{Bot: "b", Config: []byte(`{"api":"` + api + `"}`)})); err != nil {
		t.Fatal(err)
	}
	s.Bot("b").Cache().Apply(0, 1, "READY", []byte(`{"user":{"id":"42"},"guilds":[]}`))
	for name, c := range map[string]struct {
		runs map[string]Account
		own  bool
		want string
	}{
		"the same":                {runs: map[string]Account{"b": {api, "42"}, "more": {}}},
		"no user is known":        {runs: map[string]Account{"b": {API: api}}},
		"another address":         {runs: map[string]Account{"b": {"http://127.0.0.1:1", "42"}}, own: true, want: "127.0.0.1:1"},
		"another user":            {runs: map[string]Account{"b": {api, "43"}}, want: "user id 42"},
		"another name":            {runs: map[string]Account{"c": {api, "42"}}, want: "has bot b"},
		"a bot that it has ended": {runs: map[string]Account{"c": {api, "42"}}, own: true},
	} {
		if got := difference(s, c.runs, c.own); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
