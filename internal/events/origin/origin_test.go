package origin_test

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/origin"
	"github.com/botnode/botnode/shard/protocol"
)

const message = `{"id":"4","channel_id":"2","mentions":[{"id":"9"}],"referenced_message":{"id":"8","author":{"id":"9"}},
	"content":"hi","author":{"username":"joe","id":"3"},"member":{"roles":["7"]},"guild_id":"1"}`

var samples = []struct {
	event, raw string
	want       origin.Origin
}{
	{"MESSAGE_CREATE", message, origin.Origin{Guild: 1, Channel: 2, User: 3, Message: 4, Content: []byte(`"hi"`)}},
	{"MESSAGE_DELETE", `{"id":"4","channel_id":"2"}`, origin.Origin{Channel: 2, Message: 4}},
	{"MESSAGE_REACTION_ADD", `{"user_id":"3","message_id":"4","message_author_id":"9","channel_id":"2","guild_id":"1"}`,
		origin.Origin{Guild: 1, Channel: 2, User: 3, Message: 4}},
	{"INTERACTION_CREATE", `{"id":"4","type":2,"guild_id":"1","channel_id":"2","member":{"user":{"id":"3"}},"data":
		{"name":"a","options":[{"name":"b","type":2,"options":[
		{"name":"c","type":1,"options":[{"name":"d","type":3}]}]}]}}`,
		origin.Origin{Guild: 1, Channel: 2, User: 3, Message: 4, Kind: origin.Command, Name: "a/b/c"}},
	{"INTERACTION_CREATE", `{"id":"4","type":4,"user":{"id":"3"},"data":{"name":"a","options":[{"name":"d","type":3}]}}`,
		origin.Origin{User: 3, Message: 4, Kind: origin.Autocomplete, Name: "a"}},
	{"INTERACTION_CREATE", `{"id":"4","type":3,"message":{"id":"8","content":"x"},"data":{"custom_id":"vote/1"}}`,
		origin.Origin{Message: 4, Kind: origin.Component, Name: "vote/1"}},
	{"INTERACTION_CREATE", `{"type":5,"data":{"custom_id":"form"}}`, origin.Origin{Kind: origin.Modal, Name: "form"}},
	{"GUILD_MEMBER_ADD", `{"guild_id":"1","user":{"id":"3"}}`, origin.Origin{Guild: 1, User: 3}},
	{"VOICE_STATE_UPDATE", `{"guild_id":"1","channel_id":null,"user_id":"3"}`, origin.Origin{Guild: 1, User: 3}},
	{"THREAD_CREATE", `{"id":"2","guild_id":"1","name":"t"}`, origin.Origin{Guild: 1, Channel: 2}},
	{"CHANNEL_PINS_UPDATE", `{"channel_id":"2"}`, origin.Origin{Channel: 2}},
	{"GUILD_CREATE", `{"members":[{"user":{"id":"3"}}],"id":"1"}`, origin.Origin{Guild: 1}},
	{fsm.EventTimer, `{"name":"remind","key":"k","guild_id":"1","channel_id":"2","by":"3","value":{"user_id":"9"}}`,
		origin.Origin{Guild: 1, Channel: 2, User: 3, Name: "remind/k"}},
	{fsm.EventTick, `{"name":"daily","due":5}`, origin.Origin{Name: "daily"}},
	{"MESSAGE_CREATE", `[`, origin.Origin{}},
}

func TestOf(t *testing.T) {
	t.Parallel()
	for _, s := range samples {
		if got := origin.Of(s.event, []byte(s.raw)); !reflect.DeepEqual(got, s.want) {
			t.Errorf("%s %s: got %+v, want %+v", s.event, s.raw, got, s.want)
		}
	}
}

// The user and the channel are those by which events are ordered.
func TestOfAgreesWithTheLanes(t *testing.T) {
	t.Parallel()
	for _, s := range samples {
		e := &fsm.Entry{Type: s.event, Raw: []byte(s.raw)}
		channel, user := protocol.ChannelOf(e), protocol.UserOf(e.Raw)
		if s.want.Channel != channel || s.event != fsm.EventTimer && s.want.User != user {
			t.Errorf("%s %s: channel %d, user %d", s.event, s.raw, channel, user)
		}
	}
}

func TestOfAMessageAllocatesNothing(t *testing.T) {
	raw := []byte(message)
	if n := testing.AllocsPerRun(100, func() { origin.Of("MESSAGE_CREATE", raw) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

// FuzzOf: no payload causes a panic, is changed, or yields more than it holds.
func FuzzOf(f *testing.F) {
	for _, s := range samples {
		f.Add(s.event, []byte(s.raw))
	}
	f.Fuzz(func(t *testing.T, event string, raw []byte) {
		before := bytes.Clone(raw)
		o := origin.Of(event, raw)
		if !bytes.Equal(raw, before) || !bytes.Contains(raw, o.Content) || len(o.Name) > len(raw)+len("/") {
			t.Errorf("%s %q: %+v", event, before, o)
		}
	})
}
