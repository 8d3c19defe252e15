package link

import (
	"encoding/json"
	"testing"
)

func TestExitedWithZero(t *testing.T) {
	for line, want := range map[string]bool{
		`{"exit_code":0,"why":"any words"}`:       true,
		`{"exit_code":1,"why":"exit status 0"}`:   false,
		`{"exit_code":-1,"why":"signal: killed"}`: false,
		`{"why":"can't start: no such file"}`:     false,
		// These are from a `botnode run` of an earlier version.
		`{"why":"exit status 0: no config"}`: true,
		`{"why":"exit status 1"}`:            false,
	} {
		var m Message
		if err := json.Unmarshal([]byte(line), &m); err != nil {
			t.Fatal(err)
		}
		if got := m.ExitedWithZero(); got != want {
			t.Errorf("%s: %t", line, got)
		}
	}
}
