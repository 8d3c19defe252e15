package botnode

import (
	"testing"

	"github.com/botnode/botnode/fsm"
)

func TestOriginOfEvents(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		event, raw string
		want       Origin
	}{
		{"MESSAGE_CREATE", `{"id":"5","channel_id":"2","author":{"id":"3"}}`, Origin{1, 2, 3}},
		{"MESSAGE_REACTION_ADD", `{"channel_id":"2","user_id":"3"}`, Origin{1, 2, 3}},
		{"INTERACTION_CREATE", `{"id":"5","channel_id":"2","member":{"user":{"id":"3"}}}`, Origin{1, 2, 3}},
		{"GUILD_BAN_ADD", `{"user":{"id":"3"}}`, Origin{1, 0, 3}},
		{"THREAD_CREATE", `{"id":"2","parent_id":"7"}`, Origin{1, 2, 0}},
		{"GUILD_CREATE", `{"id":"1"}`, Origin{1, 0, 0}},
		{fsm.EventTimer, `{"channel_id":"2","value":{"user_id":"7"}}`, Origin{1, 2, 0}}, // of an earlier version
	} {
		c := &Context{entry: &fsm.Entry{Type: tc.event, Guild: 1, Raw: []byte(tc.raw)}}
		if got := c.Origin(); got != tc.want {
			t.Errorf("%s: %+v, want %+v", tc.event, got, tc.want)
		}
	}
}

// TestInvitedDuringAnUpgrade: while the state doesn't tell, the time of joining does.
func TestInvitedDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	const joined = `{"joined_at":"1970-01-01T00:00:10.123000+00:00"}`
	for _, tc := range []struct {
		entry fsm.Entry
		want  bool
	}{
		{fsm.Entry{Type: "GUILD_CREATE", At: 11_000}, true},
		{fsm.Entry{Type: "GUILD_CREATE", At: 99_000}, false},
		{fsm.Entry{Type: "GUILD_CREATE", At: 11_000, Join: fsm.JoinOld}, false},
		{fsm.Entry{Type: "GUILD_MEMBER_ADD", At: 11_000}, false},
	} {
		tc.entry.Raw = []byte(joined)
		if got := (&Context{entry: &tc.entry}).Invited(); got != tc.want {
			t.Errorf("%+v: %v", tc.entry, got)
		}
	}
}
