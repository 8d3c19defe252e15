package fsm

import (
	"fmt"
	"slices"
	"testing"
)

// releasedQuotes has texts, and what encoding/json of Go 1.26 writes for them.
var releasedQuotes = []struct{ name, text, want string }{
	{"empty", "", `""`},
	{"plain", "daily é😀", `"daily é😀"`},
	{"escapes", "\"\\\n\b\x00<&\u2028", `"\"\\\n\b\u0000\u003c\u0026\u2028"`},
	{"the replacement character", "a\ufffdb", "\"a\ufffdb\""},
	{"Latin-1", "caf\xe9 <", `"caf\ufffd \u003c"`},
	{"a character that is cut short", "\xf0\x9f\x98", `"\ufffd\ufffd\ufffd"`},
	{"an invalid byte beside the replacement character", "\xff\ufffd", "\"\\ufffd\ufffd\""},
}

func TestQuoteJSONWritesWhatReleasesWrite(t *testing.T) {
	for _, c := range releasedQuotes {
		if got := string(quoteJSON(c.text)); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestEventsOfNamesThatAreNotUTF8(t *testing.T) {
	const name = "caf\xe9"
	b := setup(t)
	interests := []Interest{{Type: EventTick, Handlers: []string{name}}, {Type: EventTimer, Handlers: []string{name}}}
	b.must(
		&Rules{N: KnownRules},
		&RegisterHandlers{Node: joe, Bots: []BotHandlers{{Bot: testBot, Handlers: interests}}},
		&Tick{Bot: testBot, Name: name, Due: 1},
		&Tick{Bot: testBot, Name: name, Due: 2},
		write(1, KVChange{Key: TimerKey(name, "\xff"), Expires: 3, Value: []byte(`{}`)}),
		&Fire{Bot: testBot, Function: name, Now: 3},
	)
	var got []string
	for _, e := range b.pending() {
		got = append(got, string(e.Raw))
	}
	want := []string{`{"name":"caf\ufffd","due":2}`, `{"name":"caf\ufffd","key":"\ufffd","due":3}`}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestErasureOfAValueWhoseKeyIsNotUTF8(t *testing.T) {
	const message = `{"author":{"id":"7"},"channel_id":"1"}`
	m := &matcher{Subject: Subject{User: 7}}
	got := string(m.blankMessages([]byte("{\"caf\xe9\":"+message+"}"), 0))
	if want := fmt.Sprintf(`{"caf\ufffd":%s}`, emptyMessage([]byte(message))); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
