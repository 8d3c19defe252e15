package fsm

import "slices"

// Most events of a busy bot concern none of its handlers. The node that reads an event from Discord
// has the program, so it runs the handlers' filters. An event that no filter passes then causes no
// further work.

// wireSkips stores the Skips of a batch: each distinct set once, then the number of each event's set. All of that is
// left out if no event has any.
func wireSkips(x codec, evs []Event) {
	var sets [][]string
	for i := range evs {
		if skips := evs[i].Skips; len(skips) > 0 && indexOfSet(sets, skips) < 0 {
			sets = append(sets, skips)
		}
	}
	if !x.hasMore(len(sets) > 0) {
		return
	}
	for set := range x.list(&sets, 1) {
		x.strings(set)
	}
	sets = slices.Insert(sets, 0, nil) // the number 0 stands for no skips
	for i := range evs {
		x.oneOf(&evs[i].Skips, sets, indexOfSet,
			"an event refers to a list of skipped handlers that is missing from the Raft command")
	}
}

func indexOfSet(sets [][]string, wanted []string) int {
	return slices.IndexFunc(sets, func(set []string) bool { return slices.Equal(set, wanted) })
}

// handlersFor returns an event's handlers: those for its type in the owner's program, except for those
// that skip it.
func (in *intake) handlersFor(e *Event) []string {
	all := in.handlers[e.Type]
	if len(e.Skips) == 0 {
		return all
	}
	var left []string
	for _, name := range all {
		if !slices.Contains(e.Skips, name) {
			left = append(left, name)
		}
	}
	return left
}
