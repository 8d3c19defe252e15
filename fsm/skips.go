package fsm

import "slices"

// Most events of a busy bot concern none of its handlers. The node that reads an event from Discord
// has the program, so it runs the handlers' filters. An event that no filter passes then causes no
// further work.

// encodeSkips writes the Skips of a batch: each distinct set once, then the number of each event's
// set. It writes nothing if no event has any.
func encodeSkips(w *writer, evs []Event) {
	var sets [][]string
	index := func(skips []string) int {
		return slices.IndexFunc(sets, func(s []string) bool { return slices.Equal(s, skips) })
	}
	for i := range evs {
		if s := evs[i].Skips; len(s) > 0 && index(s) < 0 {
			sets = append(sets, s)
		}
	}
	if len(sets) == 0 {
		return
	}
	w.uint(uint64(len(sets)))
	for _, s := range sets {
		w.strings(s)
	}
	for i := range evs {
		w.uint(uint64(index(evs[i].Skips) + 1))
	}
}

func decodeSkips(r *reader, evs []Event) {
	sets := make([][]string, 1, 2)
	for range r.count(1) {
		sets = append(sets, r.strings())
	}
	for i := range evs {
		n := r.uint()
		if n >= uint64(len(sets)) {
			r.fail("an event refers to a list of skipped handlers that is missing from the Raft command")
			return
		}
		evs[i].Skips = sets[n]
	}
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
