package protocol

import "github.com/botnode/botnode/fsm"

// PermitHistory records when a process first saw each identify key in its present state. Every node keeps a history,
// also while it isn't the leader, so that a new leader continues the waits of earlier leaders instead of beginning them
// again.
//
// A node sees a change only after the change was committed. So a wait that counts from then is never too short,
// whichever leader made the change, and no clocks are compared. The zero value has seen nothing. One goroutine uses a
// history at a time.
type PermitHistory struct {
	generation      uint64 // 0 until the next Observe
	generationSince Time
	keys            map[permitKey]seenPermit
}

// seenPermit is the newest permit of a key.
type seenPermit struct {
	holder fsm.PermitHolder
	held   bool
	since  Time // when holder or held was last seen to change
}

// Observe notes what has changed in the applied state. Call it after every change of the topology; Leader.Plan does.
func (h *PermitHistory) Observe(now Time, s *fsm.State) {
	if h.generation != s.Generation {
		*h = PermitHistory{generation: s.Generation, generationSince: now}
	}
	last := h.keys
	h.keys = make(map[permitKey]seenPermit)
	for _, name := range s.BotNames() {
		b := s.Bot(name)
		for _, key := range b.PermitKeys() {
			id := permitKey{name, key}
			holder, held := b.Permit(key)
			seen, isKnown := last[id]
			if !isKnown || seen.holder != holder || seen.held != held {
				seen = seenPermit{holder: holder, held: held, since: now}
			}
			h.keys[id] = seen
		}
	}
}

// Forget makes all of the state count as new at the next Observe. Call it when a snapshot has replaced the state: a
// restore that follows a failed one may have the same generation and the same permits.
func (h *PermitHistory) Forget() { h.generation = 0 }

// expiresAt returns the time by which the permit that is held for a key can't be used any more, and any IDENTIFY sent
// under it has arrived at Discord.
func (h *PermitHistory) expiresAt(t Timing, id permitKey) Time {
	return h.keys[id].since + t.Permit + t.Identify
}

// freeAt returns the earliest time of the next permit for a key whose permit isn't held.
func (h *PermitHistory) freeAt(t Timing, b *fsm.Bot, key uint32) Time {
	free := Time(0) // a key without a permit hasn't been used lately
	if last, ok := h.keys[permitKey{b.Name, key}]; ok {
		free = last.since + t.Identify
	}
	if h.generation > 1 && !b.HasForgottenPermit {
		// The restored state may lack the last permit, and a node that hasn't applied the restore may still use that
		// permit.
		free = max(free, h.generationSince+t.Permit+t.Identify)
	}
	return free
}
