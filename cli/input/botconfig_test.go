package input

import (
	"maps"
	"reflect"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/input/userinput"
)

// parsed is a value of a file.
func parsed(t *testing.T, yml string) *yaml.Node {
	t.Helper()
	n, err := userinput.Parse([]byte(yml))
	must(t, err)
	return n
}

func TestCachePolicies(t *testing.T) {
	var c fsm.Config
	yml := `
members: {max: 100000, filter: "user.bot == false"}
users: {max_bytes: 2 MiB}
emojis: off
roles: on
stickers: {mode: "off"}
presences: {mode: on}
channels: {filter: type == 0}
messages: {mode: bounded, max_count: 5, max_bytes: 1000}
`
	must(t, decodeCaches(&c, parsed(t, yml)))
	want := map[string]fsm.CachePolicy{
		"members": {Mode: "bounded", MaxCount: 100000, Filter: "user.bot == false"}, "users": {Mode: "bounded", MaxBytes: 2 << 20},
		"emojis": {Mode: "off"}, "roles": {Mode: "on"}, "stickers": {Mode: "off"}, "presences": {Mode: "on"},
		"channels": {Mode: "on", Filter: "type == 0"}, "messages": {Mode: "bounded", MaxCount: 5, MaxBytes: 1000},
	}
	if !reflect.DeepEqual(c.Caches, want) {
		t.Errorf("%+v", c.Caches)
	}
	// What is shown can be read again.
	var shown strings.Builder
	for kind, p := range c.Caches {
		shown.WriteString(kind + ": " + PolicyLine(p) + "\n")
	}
	again := c
	if err := decodeCaches(&again, parsed(t, shown.String())); err != nil || !maps.Equal(again.Caches, want) {
		t.Errorf("%s: %+v, %v", shown.String(), again.Caches, err)
	}
	for yml, want := range map[string]string{
		`on`: "cache kinds to policies", `member: on`: `did you mean "members"`, `members: {max: x}`: "a number of objects",
		`members: {max: 1, max_count: 2}`: "set only one", `members: {max_bytes: 5 Mbit}`: "64MiB",
		`members: 5`:               "on, off, or a map",
		`members: {mode: bounded}`: "requires max_count", `members: {mode: some}`: `must be "off", "on" or "bounded"`, `members: {filter: 5}`: "a string",
		`members: {mode: off, max: 5}`: `require mode "bounded"`, `members: {mode: [a]}`: `expected "on", "off" or "bounded"`, `members: {fitler: x}`: `did you mean "filter"`,
		`members: {max: -1}`: "must not be negative", `zzzzzzzz: on`: "one of guilds, channels", `members: {max_bytes: 17179869185GiB}`: "too large",
	} {
		if err := decodeCaches(&c, parsed(t, yml)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", yml, err)
		}
	}
}

func TestAPolicyNeedsNoBlanks(t *testing.T) {
	var c fsm.Config
	must(t, SetCache(&c, "members", "{mode:bounded,max:10000}"))
	if got := c.Caches["members"]; got.Mode != "bounded" || got.MaxCount != 10000 {
		t.Errorf("%+v", got)
	}
	if got, want := withBlanksAfterKeys(`{filter:"a,b:c"}`), `{filter: "a,b:c"}`; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestALimitMayBeInQuotes(t *testing.T) {
	var c fsm.Config
	must(t, SetCache(&c, "messages", `{max: "100"}`))
	if got := c.Caches["messages"]; got.MaxCount != 100 {
		t.Errorf("%+v", got)
	}
}
