package payload

import (
	"bytes"
	"regexp"

	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode/internal/events/jsonscan"
)

// This file mends the events and fields for which disgo has types, but which it doesn't read as Discord sends them.

// rewrite is a change to each field of a name. A text in a string never matches, since its quotes are escaped.
type rewrite struct {
	name        []byte
	field       *regexp.Regexp
	replacement []byte
}

// rewrites has the fields that disgo would leave at their zero values.
var rewrites = []rewrite{
	nullIsTrue("premium_subscriber"), nullIsTrue("available_for_purchase"), nullIsTrue("guild_connections"),
	alsoAs("matched_keyword", "matched_keywords"),
	alsoAs("subscriber_count", "subscriber_account"),
	alsoAs("target_type", "target_user_type"),
}

// nullIsTrue is for a role's tag. Discord sends null for true, and leaves the tag out for false.
func nullIsTrue(name string) rewrite {
	return rewrite{[]byte(name), regexp.MustCompile(`"` + name + `"\s*:\s*null`), []byte(`"` + name + `":true`)}
}

// alsoAs is for a string or a number that disgo expects under another name. Discord's name stays, for a later disgo.
func alsoAs(name, inDisgo string) rewrite {
	field := regexp.MustCompile(`"` + name + `"\s*:\s*(\d+|"(?:[^"\\]|\\.)*")`)
	return rewrite{[]byte(name), field, []byte(`"` + inDisgo + `":$1,$0`)}
}

// rewritten returns Discord's JSON in the form that disgo reads. It doesn't change d.
func rewritten(d []byte) []byte {
	for _, r := range rewrites {
		if bytes.Contains(d, r.name) { // far cheaper than the expression
			d = r.field.ReplaceAll(d, r.replacement)
		}
	}
	return d
}

// unmarshalMended is disgo's UnmarshalEventData, without its mistakes.
func unmarshalMended(event gateway.EventType, d []byte) (gateway.EventData, error) {
	switch event {
	case gateway.EventTypeMessagePollVoteAdd:
		return plain[gateway.EventMessagePollVoteAdd](d)
	case gateway.EventTypeMessagePollVoteRemove:
		return plain[gateway.EventMessagePollVoteRemove](d)
	case gateway.EventTypeResumed:
		return gateway.EventResumed{}, nil
	case gateway.EventTypeThreadCreate:
		if member := jsonscan.Get(d, "member"); isObject(member) {
			d = with(d, "thread_member", member)
		}
	case gateway.EventTypeThreadMemberUpdate: // its type has no guild, so filled can't pass that on
		if member, guild := jsonscan.Get(d, "member"), jsonscan.Get(d, "guild_id"); isObject(member) && guild != nil {
			d = with(d, "member", with(member, "guild_id", guild))
		}
	}
	v, err := gateway.UnmarshalEventData(rewritten(d), event)
	if _, isUnknown := v.(gateway.EventUnknown); isUnknown {
		return gateway.EventUnknown(bytes.Clone(d)), nil // its handler reads Discord's own JSON
	}
	return v, err
}

func isObject(value []byte) bool { return len(value) > 0 && value[0] == '{' }
