package botnode

import (
	"testing"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

func TestTimersThatAPersonWaitsFor(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		event, function string
		urgent          bool
		timers          int
		want            bool
	}{
		"an announced answer":            {discord.EventMessageCreate, announcer, true, 1, true},
		"work for a message":             {discord.EventMessageCreate, "work", true, 1, true},
		"the announcement of that work":  {fsm.EventTimer, announcer, true, 1, true},
		"a further timer of that work":   {fsm.EventTimer, "work", true, 1, false},
		"a reminder's announcement":      {fsm.EventTimer, announcer, false, 1, false},
		"a command's thousandth message": {discord.EventInteractionCreate, announcer, true, 1000, false},
	} {
		c := &Context{entry: &fsm.Entry{Type: tt.event}, urgent: tt.urgent, timers: tt.timers}
		if c.passesUrgency(tt.function) != tt.want {
			t.Errorf("%s: urgent is %v", name, !tt.want)
		}
	}
}
