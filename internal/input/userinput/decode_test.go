package userinput

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/disgoorg/snowflake/v2"
)

type word string

type nested struct {
	Text  string `json:"text"`
	Inner []map[snowflake.ID]string
}

type all struct {
	S     string
	W     word
	P     *string
	L     []string
	M     map[string]string
	ID    snowflake.ID
	IDs   []snowflake.ID
	I     int
	U8    uint8
	F     float64
	B     bool
	D     time.Duration
	T     time.Time
	A     any
	N     nested
	In    nested `yaml:",inline"`
	Other string `yaml:"other_name"`
}

// TestDecode reads each value as the field means it.
func TestDecode(t *testing.T) {
	t.Parallel()
	text := func(s string) *string { return &s }
	for yml, want := range map[string]all{
		"s: 0123": {S: "0123"}, "s: 1.10": {S: "1.10"}, "s: 1_000": {S: "1_000"}, "s: 0x10": {S: "0x10"}, "s: +5": {S: "+5"}, "s: 1e3": {S: "1e3"},
		"s: yes": {S: "yes"}, "s: True": {S: "True"}, "s: null": {S: "null"}, "s: ~": {S: "~"}, "s: .inf": {S: ".inf"}, "s: 2024-01-02": {S: "2024-01-02"},
		"s: !!str 0123": {S: "0123"}, "s: !": {S: "!"}, "s: !x": {S: "!x"}, "s: !\ni: 5": {S: "!", I: 5}, "s: 'pass #1'": {S: "pass #1"}, "s: pass#1": {S: "pass#1"}, `s: "0123"`: {S: "0123"},
		"s:": {}, `s: ""`: {}, "s: |\n  0123\n  4": {S: "0123\n4\n"},
		"s: 123456789012345678901234567890": {S: "123456789012345678901234567890"}, "s: 1  # one": {S: "1"},
		"w: 0123": {W: "0123"}, "p: 1.10": {P: text("1.10")}, "p: ~": {}, "p: null": {}, "other_name: 007": {Other: "007"},
		"l: [0123, yes, 1.0, ~]":   {L: []string{"0123", "yes", "1.0", "~"}},
		"m: {0123: 1.10, on: off}": {M: map[string]string{"0123": "1.10", "on": "off"}},
		"id: 1152921504606846977":  {ID: 1152921504606846977}, `id: "1152921504606846977"`: {ID: 1152921504606846977},
		"id: '18446744073709551615'":                        {ID: 18446744073709551615},
		"id: 0123456789012345678":                           {ID: 123456789012345678},
		`ids: ["1152921504606846977", 1152921504606846979]`: {IDs: []snowflake.ID{1152921504606846977, 1152921504606846979}},
		"s: &x 01152921504606846977\nid: *x":                {S: "01152921504606846977", ID: 1152921504606846977},
		"i: 0123":                                           {I: 123}, "i: 1_000": {I: 1000}, "i: 1e3": {I: 1000}, "i: 1.0": {I: 1}, "i: -7": {I: -7}, "i: 0x10": {I: 16}, "i: '42'": {I: 42}, "i:": {},
		"f: 0123": {F: 123}, "f: 1.10": {F: 1.1}, "f: '2.5'": {F: 2.5}, "f: 1_000.5": {F: 1000.5}, "u8: 255": {U8: 255},
		"b: yes": {B: true}, "b: on": {B: true}, "b: 'true'": {B: true}, "b: off": {}, "b: TRUE": {B: true},
		"d: 10s": {D: 10 * time.Second}, "d: '1h30m'": {D: 90 * time.Minute}, "d: 0": {}, "t: 2024-01-02T03:04:05Z": {T: time.Date(2024, 1, 2, 3, 4, 5, 0, time.UTC)},
		"n: {text: 0123, inner: [{1152921504606846977: 1.10}]}": {N: nested{Text: "0123", Inner: []map[snowflake.ID]string{{1152921504606846977: "1.10"}}}},
		`n: {inner: [{"1152921504606846977": 1.10}]}`:           {N: nested{Inner: []map[snowflake.ID]string{{1152921504606846977: "1.10"}}}},
		"text: 0123": {In: nested{Text: "0123"}}, "a: 5": {A: uint64(5)}, "a: '0123'": {A: "0123"},
	} {
		var got all
		if err := parseAndDecode(t, yml, &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %v", yml, got, err)
		}
	}
}

// ownText reads YAML by a method of its own.
type ownText struct{ text string }

func (o *ownText) UnmarshalYAML(text []byte) error {
	o.text = string(text)
	return nil
}

func TestDecodeKeepsDefaults(t *testing.T) {
	t.Parallel()
	type settings struct {
		Empty, Null int
		Nested      *nested
		Map         map[string]any
		Own         ownText
	}
	got := settings{Empty: 1, Null: 2, Nested: &nested{Text: "default"}, Map: map[string]any{"default": true}}
	want := settings{
		Empty: 1, Null: 2, Nested: &nested{Text: "default", Inner: []map[snowflake.ID]string{}},
		Map: map[string]any{"code": "09", "day": "2024-01-02", "n": int64(-3)}, Own: ownText{"010"},
	}
	const yml = "{empty: , 'null': ~, nested: {inner: []}, map: {code: 09, day: 2024-01-02, n: -3}, own: '010'}"
	if err := parseAndDecode(t, yml, &got); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
}

func parseAndDecode(t *testing.T, yml string, v any) error {
	t.Helper()
	n, err := Parse([]byte(yml + "\n"))
	if err != nil {
		t.Fatalf("%s: %v", yml, err)
	}
	return Decode(n, v)
}

// TestDecodeRefuses has mistakes named, with their line and without the value.
func TestDecodeRefuses(t *testing.T) {
	t.Parallel()
	for yml, want := range map[string]string{
		"i: secret": "must be a whole number", "i: 1.10": "a whole number", "i: 1,000": "a whole number", "id: 1e99": "too large", "id: -1": "not be negative",
		"u8: 256": "overflow", "b: secret": "true or false", "d: 10": "with a unit", "d: secret": "with a unit", "s: !secret word": "must be quoted",
		"s: [secret]": "[2:4]", "ids: secret": "[2:6]", "nobody: secret": "unknown field", "l: {secret: 1}": "sequence is expected",
		"f: secret": "must be a number", "f: ''": "must be a number", "t: secret": "must be a date", "m: {a: 1, a: 2}": "duplicate key",
	} {
		var got all
		err := parseAndDecode(t, "# a line\n"+yml, &got)
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "[2:") {
			t.Errorf("%s: %v, want %q", yml, err, want)
		}
	}
}

func TestScalars(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int{"010": 10, " 7 ": 7, "1_000": 1000, "0x1f": 31, "-3": -3, "1e3": 1000, "9223372036854775807": 9223372036854775807} {
		if got, err := Int(text); err != nil || got != want {
			t.Errorf("%s: %d, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "x", "1.5", "9223372036854775808", "1e999999999", "inf", "1 2"} {
		if got, err := Int(text); err == nil {
			t.Errorf("%q is %d", text, got)
		}
	}
	for text, want := range map[string]bool{"yes": true, "ON": true, "1": true, "t": true, "No": false, "off": false, "0": false} {
		if got, err := Bool(text); err != nil || got != want {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
	if _, err := Bool("maybe"); err == nil {
		t.Error("maybe is a truth")
	}
}
