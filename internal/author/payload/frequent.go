package payload

import (
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
)

// This file decodes the most frequent events faster than disgo does, to the same values. disgo uses encoding/json,
// which parses an object again for each UnmarshalJSON method around it. The decoders here need one pass. If one of them
// fails, disgo decodes the event.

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
	if m.Path != disgoPath {
		return false
	}
	return m.Version != disgoVersion || m.Replace != nil
}

// asStandard makes json/v2 produce the same values as encoding/json. It also accepts a time with escapes, which
// encoding/json refuses. It doesn't imitate the errors of encoding/json, which would cost an extra pass.
var asStandard = jsonv2.JoinOptions(jsonv1.DefaultOptionsV1(), jsonv1.ReportErrorsWithLegacySemantics(false))

// frequent has the fast decoders, by the type of event.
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

// unmarshal is unmarshalMended, but faster.
func unmarshal(event gateway.EventType, d []byte) (gateway.EventData, error) {
	if fast := frequent[event]; fast != nil && knownDisgo() {
		if v, err := fast(d); err == nil {
			return v, nil
		}
	}
	return unmarshalMended(event, d)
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
	m.Components = nil
	m.ReferencedMessage = (*dgo.Message)(v.Referenced)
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
