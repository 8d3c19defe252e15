package kvjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/unicode"

	"github.com/botnode/botnode/fsm"
)

func read(text string) (List, error) {
	return Read(strings.NewReader(text), Options{MaxKey: fsm.MaxKey, MaxValue: fsm.MaxValue, Now: time.UnixMilli(1000)})
}

func told(l List) string {
	var keys []string
	for _, k := range l.Keys {
		keys = append(keys, fmt.Sprintf("%s=%s@%d", k.Key, k.Value, k.Expires))
	}
	return strings.Join(keys, " ")
}

// accepted maps texts to their keys. Those with a version are as the releases print them.
var accepted = map[string]string{
	`[]`: "",
	"[\n  {\n    \"key\": \"u\",\n    \"value\": {\n      \"user\": 1586140739522265089\n    },\n    " +
		"\"version\": 3\n  }\n]\n": `u={"user":1586140739522265089}@0`,

	`[{"key":"a","value":"aGk=","base64":true,"version":1,"expires_ms":7}]`:  "a=hi@7",
	`[{"key":"a","value":"","base64":true,"version":1}]`:                     "a=@0",
	`[{"key":"a","value":[1,2],"value_base64":"WzEsIDJd","version":1}]`:      "a=[1, 2]@0",
	`[{"key":"\ufffd\ufffd","key_base64":"//8=","value":null,"version":1}]`:  "\xff\xff=null@0",
	"[{\"key\":\"a\",\"value\":\"\xe9\",\"version\":1}]":                     "a=\"\xe9\"@0",
	`[{"key":"a","value":"\u003c","value_base64":"ICI8Ig=="}]`:               `a= "<"@0`,
	`[{"key_base64":"YQ==","value_base64":""}]`:                              "a=@0",
	`[{"key":"a","value":"a b","ttl":"1d"}]`:                                 `a="a b"@86401000`,
	`[{"Key":"a","Value":1,"ttl":null,"base64":false}]`:                      "a=1@0",
	`[{"key":"b","value":2}, {"key":"a","value":1}, {"key":"b","value": 2}]`: "a=1@0 b=2@0",
}

func TestAccepted(t *testing.T) {
	for text, want := range accepted {
		if got, err := read(text); err != nil || told(got) != want {
			t.Errorf("%s: %q, %v; want %q", text, told(got), err, want)
		}
	}
}

// refused maps texts to a part of their error.
var refused = map[string]string{
	``:                                  "expected a JSON array",
	`{"key":"a","value":1}`:             "expected a JSON array",
	`key,value`:                         "expected a JSON array",
	"[\x00]\x00":                        "UTF-16 without a byte-order mark",
	`[1]`:                               "expected an object",
	`[null]`:                            "expected an object",
	`[{"val":"?","key":"prefix"}]`:      `line 1: key "prefix": unknown field "val"`,
	`[{"kye":"a","value":1}]`:           `unknown field "kye"`,
	`[{"key":"a"}]`:                     `"value" is required`,
	`[{"key":"a","base64":true}]`:       `"value" is required`,
	`[{"value":1}]`:                     `"key" is required`,
	`[{"key":5,"value":1}]`:             "the key 5 is not a string",
	`[{"key":"a","value":1,"value":2}]`: `duplicate field "value"`,
	"[{\"key\":\"\xe9\",\"value\":1}]":  "not valid UTF-8",
	`[{"key":“a”,"value":1}]`:           "line 1: invalid character '“'",
	`[{"key":"a","value":1,"expires_ms":1798339608}]`: "multiply by 1000",

	`[{"key":"a","value":[1,3],"value_base64":"WzEsIDJd"}]`:        `"value" and "value_base64" differ`,
	`[{"key":"b","key_base64":"/w==","value":1}]`:                  `"key" and "key_base64" differ`,
	`[{"key":"a","value":"?","base64":true}]`:                      "must be a base64 string",
	`[{"key":"a","value":5,"base64":true}]`:                        "must be a base64 string",
	`[{"key":"a","value":"","base64":"yes"}]`:                      "true or false",
	`[{"key":"a","value":"","base64":true,"value_base64":""}]`:     "delete one",
	`[{"key":"a","value":1,"ttl":60}]`:                             `duration, such as "90s"`,
	`[{"key":"a","value":1,"ttl":"-1s"}]`:                          "positive duration",
	`[{"key":"a","value":1,"ttl":"1s","expires_ms":5}]`:            "delete one",
	`[{"key":"a","value":1,"expires_ms":-5}]`:                      "Unix milliseconds",
	`[{"key":"a","value":1},{"key":"a","value":2}]`:                `duplicate key "a"`,
	"[{\"key\":\"a\",\"value\":1},\n\n{\n\"key\":\"b\"\n}\n\n]":    `line 3: key "b"`,
	"[\n{\"key\":\"a\",\n\"value\":hi}\n\n]":                       "line 3: invalid character 'h'",
	"[{\"key\":\"a\",\"value\":1}\n{\"key\":\"b\",\n\"value\":1}]": "line 2: ",
	"[{\"key\":\"a\",\"value\":1},\n]":                             "line 1: invalid character ','",
	"[\n{\"key\":\"a\",\"value\":1}":                               "line 2: the list of keys is truncated",
	`[{"key":"a","val`:                                             "truncated",
	"[]\n[]":                                                       "unexpected text after",
}

func TestRefused(t *testing.T) {
	check := func(text, want string) {
		if got, err := read(text); err == nil || !strings.Contains(err.Error(), want) || len(got.Keys) > 0 {
			t.Errorf("%.80q: %q, %v; want %q", text, told(got), err, want)
		}
	}
	for text, want := range refused {
		check(text, want)
	}
	check(`[{"value":1,"key":"`+strings.Repeat("k", fsm.MaxKey+1)+`"}]`, "has 513 bytes")
	check(`[{"key":"k","value":"`+strings.Repeat("v", fsm.MaxValue)+`"}]`, "the value has 262146 bytes")
}

func TestEncodings(t *testing.T) {
	const text = "[\r\n{\"key\":\"ä\",\r\n\"value\":[\r\n\"😀\"]}\r\n]\r\n"
	saved := []string{"\ufeff" + text}
	for _, order := range []unicode.Endianness{unicode.LittleEndian, unicode.BigEndian} {
		utf16, err := unicode.UTF16(order, unicode.UseBOM).NewEncoder().String(text)
		if err != nil {
			t.Fatal(err)
		}
		saved = append(saved, utf16)
	}
	for _, s := range saved {
		if got, err := read(s); err != nil || told(got) != `ä=["😀"]@0` {
			t.Errorf("%q: %q, %v", s, told(got), err)
		}
	}
}

type endless struct{}

func (endless) Read(b []byte) (int, error) { return copy(b, bytes.Repeat([]byte("x"), len(b))), nil }

func TestEndlessObjectIsRefused(t *testing.T) {
	_, err := Read(io.MultiReader(strings.NewReader(`[{"key":"`), endless{}), Options{})
	if !errors.Is(err, errTooLong) {
		t.Error(err)
	}
}

// FuzzRead: what is accepted is within the store's limits, and reads the same when it is written again.
func FuzzRead(f *testing.F) {
	for _, texts := range []map[string]string{accepted, refused} {
		for text := range texts {
			f.Add(text)
		}
	}
	f.Fuzz(func(t *testing.T, text string) {
		list, err := read(text)
		if err != nil {
			return
		}
		objects := []map[string]any{}
		for _, k := range list.Keys {
			if k.Key == "" || len(k.Key) > fsm.MaxKey || len(k.Value) > fsm.MaxValue || k.Expires < 0 {
				t.Fatalf("accepted: %+v", k)
			}
			objects = append(objects, map[string]any{
				"key_base64": []byte(k.Key), "value_base64": append([]byte{}, k.Value...), "expires_ms": k.Expires,
			})
		}
		written, err := json.Marshal(objects)
		if err != nil {
			t.Fatal(err)
		}
		if again, err := read(string(written)); err != nil || told(again) != told(list) {
			t.Fatalf("%q, then %q, %v", told(list), told(again), err)
		}
	})
}
