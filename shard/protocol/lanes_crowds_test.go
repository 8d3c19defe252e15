package protocol

import (
	"slices"
	"testing"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

func TestCrowdedGuildLeavesSlotsToOthers(t *testing.T) {
	const flooding, calm = 1, 2
	commandOf := func(guild discord.Snowflake, pos uint64) []*fsm.Entry {
		e := entryAt(pos, discord.Snowflake(pos), laneSelf)
		e.Type = discord.EventInteractionCreate
		e.Guild = guild
		return []*fsm.Entry{e}
	}
	l := NewLanes(laneSelf)
	l.Slots = 8
	l.Urgent = func(*fsm.Entry) bool { return true }
	var flood []*fsm.Entry
	for pos := range uint64(100) {
		flood = append(flood, commandOf(flooding, pos+1)...)
	}
	l.Apply(fsm.Changes{Added: flood})
	runs, _ := l.Next(1)
	if len(runs) == 0 || slices.ContainsFunc(runs, func(r *Run) bool { return !r.Crowded }) {
		t.Errorf("of the flood's runs %v, not all are crowded", begun(runs))
	}
	l.Apply(fsm.Changes{Added: commandOf(calm, 101)})
	calmRun := expectStart(t, l, 2, "101")["101"]
	if calmRun.Crowded {
		t.Error("the calm guild is crowded")
	}
	l.Passed(calmRun)
	l.Apply(fsm.Changes{Removed: flood, Added: commandOf(flooding, 102)})
	if expectStart(t, l, 3, "102")["102"].Crowded {
		t.Error("the guild is still crowded after its flood")
	}
}
