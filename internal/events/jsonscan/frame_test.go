package jsonscan

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var compactFrames = []string{
	`{"t":"MESSAGE_CREATE","s":12,"op":0,"d":{"id":"1","content":"a \"b\"\\ \u00e4\ud83d\ude00\n ä","a":[[],{},[1,{"b":null}]],"n":-0.5e+3,"y":true,"y":false}}`,
	`{"op":11,"d":null}`,
	`{"op":0,"d":{"a":1},"d":[1E2],"x":{"\u0064":0}}`,
	`{"d":{},"s":null}`,
}

// checkFrame holds Frame to the slower readers, and reports whether it took a frame.
func checkFrame(t *testing.T, frame []byte) bool {
	env, fields, ok := Frame(frame, make([]Field, 1))
	if !ok {
		return false
	}
	if want, err := Envelope(frame); err != nil || !json.Valid(frame) || !reflect.DeepEqual(env, want) {
		t.Fatalf("%q: %+v, want %+v, %v; JSON: %v", frame, env, want, err, json.Valid(frame))
	}
	var got, want [][]byte
	for _, f := range fields {
		name, val := f.In(env.Data)
		got = append(got, name, val)
	}
	_ = Fields(env.Data, func(name, val []byte) bool { // what is no object has none
		want = append(want, name, val)
		return true
	})
	if !slices.EqualFunc(got, want, bytes.Equal) {
		t.Fatalf("%q has the fields %q, want %q", frame, got, want)
	}
	return true
}

func TestFrameWithAnyByteChanged(t *testing.T) {
	for _, frame := range compactFrames {
		if !checkFrame(t, []byte(frame)) {
			t.Errorf("%s isn't taken", frame)
		}
		for i := range len(frame) {
			checkFrame(t, []byte(frame[:i]))
			checkFrame(t, []byte(frame[:i]+frame[i+1:]))
			for c := range 256 {
				checkFrame(t, slices.Replace([]byte(frame), i, i+1, byte(c)))
				checkFrame(t, slices.Insert([]byte(frame), i, byte(c)))
			}
		}
	}
}

func TestFrameLeavesTheUnusualToOthers(t *testing.T) {
	for _, d := range []string{
		`{"a": 1}`, `{"\u0069d":1}`, strings.Repeat("[", 69) + strings.Repeat("]", 69), `{` + strings.Repeat(`"a":1,`, maxFields) + `"a":1}`,
	} {
		if checkFrame(t, []byte(`{"op":0,"d":`+d+`}`)) {
			t.Errorf("%s is taken", d)
		}
	}
}

func FuzzFrame(f *testing.F) {
	for _, frame := range compactFrames {
		f.Add([]byte(frame))
	}
	f.Fuzz(func(t *testing.T, frame []byte) { checkFrame(t, frame) })
}

func TestIDWithAnyByteChanged(t *testing.T) {
	const most = "18446744073709551615"
	for size := range len(most) + 1 {
		for i := range size * 256 {
			text := []byte(most[:size])
			text[i/256] = byte(i)
			want, err := strconv.ParseUint(string(text), 10, 64)
			if got, ok := digits(text); ok != (err == nil) || ok && got != want {
				t.Fatalf("%q is %d, %v; want %d, %v", text, got, ok, want, err)
			}
		}
	}
}
