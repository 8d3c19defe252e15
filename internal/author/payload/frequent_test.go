package payload

import (
	"bytes"
	"encoding/json"
	"errors"
	"iter"
	"os"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/snowflake/v2"
	"pgregory.net/rapid"
)

// usualMessage returns a MESSAGE_CREATE as Discord sends it.
func usualMessage(t testing.TB) []byte {
	t.Helper()
	d, err := os.ReadFile("testdata/message.json")
	if err != nil {
		t.Fatal(err)
	}
	return bytes.TrimSpace(d)
}

// frequentEvents returns the names of the events that have a decoder of their own, sorted.
func frequentEvents() (names []string) {
	for name := range frequent {
		names = append(names, string(name))
	}
	slices.Sort(names)
	return names
}

// attempt turns a decoder's panic into an error.
func attempt(f func() (gateway.EventData, error)) (v gateway.EventData, err error) {
	defer func() {
		if recover() != nil {
			err = errPanic
		}
	}()
	return f()
}

// asDisgo fails unless an event is decoded as disgo does it. It reports whether that took the fast way.
func asDisgo(t *testing.T, name string, d []byte) (fast bool) {
	t.Helper()
	event := gateway.EventType(name)
	want, wantErr := attempt(func() (gateway.EventData, error) { return gateway.UnmarshalEventData(d, event) })
	if refused, ok := errors.AsType[*time.ParseError](wantErr); ok && strings.Contains(refused.Value, `\`) {
		return false // see asStandard
	}
	got, err := attempt(func() (gateway.EventData, error) { return unmarshal(event, d) })
	if (err == nil) != (wantErr == nil) || err == nil && !reflect.DeepEqual(got, want) {
		t.Fatalf("%s %s\n got %+v, %v\nwant %+v, %v", event, d, got, err, want, wantErr)
	}
	_, err = attempt(func() (gateway.EventData, error) { return frequent[event](d) })
	return err == nil
}

// odd are values that a field may not expect.
var odd = []string{
	`null`, `0`, `-0`, `-1`, `1.0`, `1e2`, `256`, `18446744073709551616`, `true`, `""`, `"null"`, `"\u0031"`, "\"\xff\"",
	`"\ud800"`, `[]`, `[null]`, `[{"type":1}]`, `{}`, `tru`,
	`"2020-01-02T3:04:05,5+24:00"`, `"2020-01-02T03:04:05\u005a"`,
}

// drawJSON draws JSON that mostly fits a type, with repeated names, names in capitals, and odd values.
func drawJSON(t *rapid.T, of reflect.Type, depth int) string {
	switch {
	case rapid.IntRange(0, 40).Draw(t, "odd") == 20:
		return rapid.SampledFrom(odd).Draw(t, "value")
	case of == reflect.TypeFor[snowflake.ID](), of == reflect.TypeFor[dgo.Permissions]():
		return `"` + rapid.StringMatching(`[0-9]{1,18}`).Draw(t, "id") + `"`
	case of == reflect.TypeFor[time.Time]():
		return rapid.SampledFrom([]string{`"2025-03-14T09:26:53.589000+00:00"`, `"2020-01-02T03:04:05-07:30"`, `17`}).
			Draw(t, "time")
	}
	switch of.Kind() {
	case reflect.Pointer:
		return drawJSON(t, of.Elem(), depth)
	case reflect.Struct:
		return drawObject(t, of, depth)
	case reflect.Slice:
		elements := make([]string, rapid.IntRange(0, 2).Draw(t, "elements"))
		for i := range elements {
			elements[i] = drawJSON(t, of.Elem(), depth)
		}
		return "[" + strings.Join(elements, ",") + "]"
	case reflect.Map:
		return `{"5":` + drawJSON(t, of.Elem(), depth) + "}"
	case reflect.Interface:
		return `{"type":1,"components":[{"type":2,"style":1,"label":"a","emoji":{"name":"b"}}]}`
	case reflect.String:
		text, _ := json.Marshal(rapid.StringN(0, 4, -1).Draw(t, "text"))
		return string(text)
	case reflect.Bool:
		return rapid.SampledFrom([]string{"true", "false"}).Draw(t, "bool")
	default:
		return rapid.StringMatching(`[0-9]|1[0-2]`).Draw(t, "number")
	}
}

func drawObject(t *rapid.T, of reflect.Type, depth int) string {
	fields := slices.DeleteFunc(reflect.VisibleFields(of), func(f reflect.StructField) bool { return f.Tag == "" })
	if len(fields) == 0 || depth == 0 {
		return "{}"
	}
	members := make([]string, rapid.IntRange(0, 3*depth).Draw(t, "members"))
	for i := range members {
		f := rapid.SampledFrom(fields).Draw(t, "field")
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		spellings := []string{name, name, name, name, strings.ToUpper(name), strings.ReplaceAll(name, "_", "")}
		members[i] = `"` + rapid.SampledFrom(spellings).Draw(t, "name") + `":` + drawJSON(t, f.Type, depth-1)
	}
	return "{" + strings.Join(members, ",") + "}"
}

// drawn is how many events of a type a test draws.
const drawn = 200

// examples yields events of a type, the same in each run.
func examples(event string, n int) iter.Seq[[]byte] {
	of := reflect.TypeOf(Sample(event))
	texts := rapid.Custom(func(t *rapid.T) string { return drawJSON(t, of, 4) })
	return func(yield func([]byte) bool) {
		for seed := range n {
			if !yield([]byte(texts.Example(seed))) {
				return
			}
		}
	}
}

func TestFrequentEventsDecodeAsInDisgo(t *testing.T) {
	t.Parallel()
	for _, event := range frequentEvents() {
		for d := range examples(event, drawn) {
			asDisgo(t, event, d)
		}
	}
}

// A decoder that always gives up would pass the test above.
func TestUsualEventsTakeTheFastWay(t *testing.T) {
	t.Parallel()
	usual := usualMessage(t)
	reply := with(usual, "referenced_message", usual)
	for _, event := range frequentEvents() {
		d := reply
		if event == "TYPING_START" {
			d = with(usual, "timestamp", []byte("1741944413"))
		}
		if !asDisgo(t, event, d) {
			t.Errorf("%s is left to disgo", event)
		}
	}
}

func TestOnlyOneReleaseOfDisgoIsStoodInFor(t *testing.T) {
	t.Parallel()
	mod, err := os.ReadFile("../../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(mod, []byte(disgoPath+" "+disgoVersion+"\n")) || !knownDisgo() {
		t.Error("go.mod has another disgo: compare its UnmarshalJSON methods with frequent.go, then set disgoVersion")
	}
	newer := &debug.Module{Path: disgoPath, Version: "v9.0.0"}
	fork := &debug.Module{Path: disgoPath, Version: disgoVersion, Replace: newer}
	if !otherDisgo(newer) || !otherDisgo(fork) {
		t.Error("another disgo is taken for the known one")
	}
}

func FuzzFrequent(f *testing.F) {
	events, usual := frequentEvents(), usualMessage(f)
	for i := range events {
		f.Add(uint8(i), usual)
	}
	f.Add(uint8(2), []byte(`{"referenced_message":{"id":"1"},"referenced_message":{"tts":true},"components":[null]}`))
	f.Fuzz(func(t *testing.T, i uint8, d []byte) { asDisgo(t, events[int(i)%len(events)], d) })
}
