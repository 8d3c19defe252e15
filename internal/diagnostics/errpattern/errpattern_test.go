package errpattern

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func TestOf(t *testing.T) {
	for text, want := range map[string]string{
		"": "",
		"channel 1586140739522265089: 50013: Missing Permissions": "channel N: N: Missing Permissions",
		"dial tcp 10.0.0.7:5432: i/o timeout after 1.5s.":         "dial tcp N:N: i/o timeout after N.",
		"order 123e4567-e89b-12d3-abcd-426614174000 is gone":      "order N is gone",
		`strconv.Atoi: parsing "a \" b": invalid syntax`:          `strconv.Atoi: parsing "...": invalid syntax`,
		`status 403: {"message": "Missing Access", "code": 5}`:    `status N: {"message": "Missing Access", "code": N}`,
		"panic: nil map\ngoroutine 7":                             "panic: nil map",
		`größer als 5, "offen`:                                    `größer als N, "offen`,
	} {
		if got := Of(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestOfIsBounded(t *testing.T) {
	for _, part := range []string{"ö", "a", "1 ", ` "`} {
		if got := Of(strings.Repeat(part, 1<<16)); len(got) > 2*maxBytes || !utf8.ValidString(got) {
			t.Errorf("%q: %d bytes: %q", part, len(got), got)
		}
	}
}
