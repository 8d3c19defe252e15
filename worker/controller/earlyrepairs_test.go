package controller

import (
	"slices"
	"testing"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

func TestRepairKnowsWhatEarlierEventsChange(t *testing.T) {
	first, second := &fsm.Entry{Type: fsm.EventRepair, Guild: 1}, &fsm.Entry{Type: fsm.EventRepair, Guild: 2}
	alone := &fsm.Entry{Type: fsm.EventRepair, Guild: 3}
	got := repairsAmong(slices.Values([]*fsm.Entry{
		{Type: discord.EventMessageCreate, Guild: 1},
		{Type: discord.EventGuildMemberUpdate, Guild: 2},
		{Type: discord.EventPresenceUpdate, Guild: 1},
		first,
		second,
		alone,
		alone,
		{Type: discord.EventGuildMemberAdd, Guild: 1},
	}))
	want := []waitingRepair{
		{entry: first, followsEvents: true, presencesChanged: true},
		{entry: second, followsEvents: true, membersChanged: true},
		{entry: alone},
		{entry: alone},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
