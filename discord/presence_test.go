package discord

import (
	"strings"
	"testing"
)

func TestCompletePresence(t *testing.T) {
	t.Parallel()
	for raw, want := range map[string]string{
		`{"status":"idle"}`: `{"since":null,"activities":[],"status":"idle","afk":false}`,
		`{"activities":null,"afk":true,"status":"dnd","since":1700000000000}`:            `{"since":1700000000000,"activities":[],"status":"dnd","afk":true}`,
		`{"status":"online","activities":[{"name":"x","type":0,"state":"y"}],"game":{}}`: `{"since":null,"activities":[{"name":"x","type":0,"state":"y"}],"status":"online","afk":false}`,
	} {
		if got, err := CompletePresence([]byte(raw)); err != nil || string(got) != want {
			t.Errorf("%s: %s, %v", raw, got, err)
		}
	}
	for raw, want := range map[string]string{
		`{"foo":"bar"}`: "unknown status", `{"status":"asleep"}`: "unknown status", `[]`: "cannot unmarshal", `{`: "unexpected end", `null`: "unknown status",
		`{"status":"idle","activities":{}}`: "activities", `{"status":"idle","activities":["x"]}`: "activity 1", `{"status":"idle","activities":[null]}`: "name is required",
		`{"status":"idle","activities":[{"name":"a"},{"type":0}]}`: "activity 2: name is required", `{"status":"idle","activities":[{"name":1}]}`: "name",
		`{"status":"idle","since":"now"}`: "json.Number", `{"status":"idle","afk":"no"}`: "afk",
		`{"status":"idle","activities":[{"name":"` + strings.Repeat("x", 36_000) + `"}]}`: "limit is 3500",
		`{"status":"idle","activities":[{"name":"` + strings.Repeat("<", 600) + `"}]}`:    "limit is 3500", // six bytes each on the way
	} {
		if _, err := CompletePresence([]byte(raw)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60s: %v, want %q", raw, err, want)
		}
	}
}
