package payload

import (
	"errors"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	jsonv2 "github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	jsonv1 "github.com/go-json-experiment/json/v1"
)

// disgo decodes with encoding/json, and reads an object again for each UnmarshalJSON around it. The events that
// come in masses are decoded here in one pass, to the same values. After an error disgo decodes the event.

// The release of disgo whose UnmarshalJSON methods this file stands in for.
const (
	disgoPath    = "github.com/disgoorg/disgo"
	disgoVersion = "v0.19.6"
)

// knownDisgo reports whether the program was built with that release. Another one may decode differently.
var knownDisgo = sync.OnceValue(func() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && !slices.ContainsFunc(info.Deps, otherDisgo)
})

func otherDisgo(m *debug.Module) bool {
	return m.Path == disgoPath && (m.Version != disgoVersion || m.Replace != nil)
}

// asStandard gives the values that encoding/json gives, and also reads a time with escapes, which that refuses.
// The errors of encoding/json would cost a pass of their own.
var asStandard = jsonv2.JoinOptions(jsonv1.DefaultOptionsV1(), jsonv1.ReportErrorsWithLegacySemantics(false))

// frequent has the decoders of the events that come in masses.
var frequent = map[gateway.EventType]func(d []byte) (gateway.EventData, error){
	gateway.EventTypeMessageCreate:         messageCreate,
	gateway.EventTypeMessageUpdate:         messageUpdate,
	gateway.EventTypeMessageReactionAdd:    reactionAdd,
	gateway.EventTypeTypingStart:           typingStart,
	gateway.EventTypeMessageDelete:         plain[gateway.EventMessageDelete],
	gateway.EventTypeMessageReactionRemove: plain[gateway.EventMessageReactionRemove],
	gateway.EventTypeGuildMemberAdd:        plain[gateway.EventGuildMemberAdd],
	gateway.EventTypeGuildMemberUpdate:     plain[gateway.EventGuildMemberUpdate],
	gateway.EventTypePresenceUpdate:        plain[gateway.EventPresenceUpdate],
	gateway.EventTypeVoiceStateUpdate:      plain[gateway.EventVoiceStateUpdate],
}

// unmarshal is disgo's UnmarshalEventData, but faster.
func unmarshal(event gateway.EventType, d []byte) (gateway.EventData, error) {
	if fast := frequent[event]; fast != nil && knownDisgo() {
		if v, err := fast(d); err == nil {
			return v, nil
		}
	}
	return gateway.UnmarshalEventData(d, event)
}

// plain decodes an event that has no UnmarshalJSON.
func plain[E gateway.EventData](d []byte) (gateway.EventData, error) {
	var e E
	err := jsonv2.Unmarshal(d, &e, asStandard)
	return e, err
}

func messageCreate(d []byte) (gateway.EventData, error) {
	var m message
	err := m.read(func(into any) error { return jsonv2.Unmarshal(d, into, asStandard) })
	return gateway.EventMessageCreate{Message: dgo.Message(m)}, err
}

func messageUpdate(d []byte) (gateway.EventData, error) {
	var m message
	err := m.read(func(into any) error { return jsonv2.Unmarshal(d, into, asStandard) })
	return gateway.EventMessageUpdate{Message: dgo.Message(m)}, err
}

// message is disgo's Message with another way to decode it.
type message dgo.Message

var errComponents = errors.New("the message has components, so it needs the full decoder")

// UnmarshalJSONFrom implements jsonv2.UnmarshalerFrom.
func (m *message) UnmarshalJSONFrom(in *jsontext.Decoder) error {
	return m.read(func(into any) error { return jsonv2.UnmarshalDecode(in, into) })
}

func (m *message) read(decode func(into any) error) error {
	type fields dgo.Message
	var v struct {
		fields
		Referenced *message `json:"referenced_message"`
	}
	if err := decode(&v); err != nil {
		return err
	}
	if len(v.Components) > 0 {
		return errComponents
	}
	*m = message(v.fields)
	m.Components, m.ReferencedMessage = nil, (*dgo.Message)(v.Referenced)
	if m.Member != nil && m.GuildID != nil {
		m.Member.GuildID = *m.GuildID
	}
	return nil
}

func reactionAdd(d []byte) (gateway.EventData, error) {
	type fields gateway.EventMessageReactionAdd
	var v fields
	err := jsonv2.Unmarshal(d, &v, asStandard)
	if v.Member != nil && v.GuildID != nil {
		v.Member.GuildID = *v.GuildID
	}
	return gateway.EventMessageReactionAdd(v), err
}

func typingStart(d []byte) (gateway.EventData, error) {
	type fields gateway.EventTypingStart
	var v struct {
		fields
		Seconds int64 `json:"timestamp"`
	}
	err := jsonv2.Unmarshal(d, &v, asStandard)
	v.Timestamp = time.Unix(v.Seconds, 0)
	return gateway.EventTypingStart(v.fields), err
}
