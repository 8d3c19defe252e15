package payload

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode/discord"
)

// erase sets all to zero that a handler can reach through v.
func erase(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		erase(v.Elem())
	case reflect.Struct:
		for field, val := range v.Fields() {
			if field.IsExported() {
				erase(val)
			}
		}
	case reflect.Slice:
		for i := range v.Len() {
			erase(v.Index(i))
		}
	case reflect.Map:
		for _, val := range v.Seq2() {
			erase(val)
		}
		v.Clear()
	default:
	}
	if v.CanSet() {
		v.SetZero()
	}
}

func TestHandlerChangesOnlyItsOwnEvent(t *testing.T) {
	t.Parallel()
	var recent Recent
	for _, event := range discord.AllEvents() {
		n := drawn / 10
		if Sample(event) == nil {
			continue
		}
		if frequent[gateway.EventType(event)] != nil {
			n = drawn
		}
		for d := range examples(event, n) {
			want, wantErr := Decode(event, bytes.Clone(d))
			for handler := range 3 {
				got, err := DecodeAs[gateway.EventData](&recent, Event{1, event, d, true}) // a position repeats
				if !reflect.DeepEqual(got, want) || !reflect.DeepEqual(err, wantErr) {
					t.Fatalf("handler %d of %s %q\n got %+v, %v\nwant %+v, %v",
						handler, event, d, got, err, want, wantErr)
				}
				erase(reflect.ValueOf(got))
			}
		}
	}
}

func TestMessageIsDecodedOnce(t *testing.T) {
	t.Parallel()
	var recent Recent
	d := usualMessage(t)
	if _, err := DecodeAs[gateway.EventMessageCreate](&recent, Event{1, "MESSAGE_CREATE", d, true}); err != nil {
		t.Fatal(err)
	}
	clear(d) // a second decoding would fail
	v, err := DecodeAs[gateway.EventMessageCreate](&recent, Event{1, "MESSAGE_CREATE", d, false})
	if err != nil || v.Member.User.Username != "harbourcat" {
		t.Errorf("the second handler got %+v, %v", v, err)
	}
}

func BenchmarkMessage(b *testing.B) {
	var recent Recent
	d := usualMessage(b)
	for name, decode := range map[string]func() (gateway.EventData, error){
		"disgo": func() (gateway.EventData, error) { return gateway.UnmarshalEventData(d, "MESSAGE_CREATE") },
		"first": func() (gateway.EventData, error) { return Decode("MESSAGE_CREATE", d) },
		"further": func() (gateway.EventData, error) {
			_, err := DecodeAs[gateway.EventMessageCreate](&recent, Event{1, "MESSAGE_CREATE", d, true})
			return nil, err
		},
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if _, err := decode(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
