package shard

import (
	"encoding/json"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// This file measures how long a failover leaves a shard without events. That silence begins when the old owner stops
// serving the shard, which is before the Grant (the command that gives the shard to the new owner). How the new owner
// finds that time depends on what has happened to the old owner:
//
//   - If the old owner is dead or unreachable, the Observer knows since when.
//   - If it is alive and doesn't reach Discord, the new owner asks it, as soon as the leader announces the move.
//   - If it is alive and the leader doesn't hear from it, the silence began at least Timing.Unheard before the Grant.

// silentFor is an owner's answer to msgSilent.
type silentFor struct {
	MS int64 `json:"silent_ms"` // how long the shard has had no connection with events; 0 while it has one
}

// ownerSilent carries an answer to msgSilent in an owner loop's mail. The loop keeps it, and doesn't pass it on to the
// protocol.Owner.
type ownerSilent struct {
	protocol.Input
	epoch uint64 // of the announced Grant
	since protocol.Time
}

// askOwner asks a shard's owner, at the announcement of a move, since when the shard has been silent.
func (ol *ownerLoop) askOwner(epoch uint64) {
	v := ol.m.view(ol.ref)
	if v.Owner.None() {
		return
	}
	ol.call(v.Owner.ID, message{Kind: msgSilent}, func(answer []byte) {
		var silent silentFor
		if json.Unmarshal(answer, &silent) == nil && silent.MS > 0 {
			ol.mail.push(ownerSilent{epoch: epoch, since: ol.m.now() - time.Duration(silent.MS)*time.Millisecond})
		}
	})
}

// handleSilent answers msgSilent.
func (m *Manager) handleSilent(ref fsm.ShardRef) ([]byte, error) {
	var answer silentFor
	if ol := m.findOwnerLoop(ref); ol != nil {
		if st := ol.status.Load(); st.Mine && st.silentSince != 0 {
			answer.MS = (m.now() - st.silentSince).Milliseconds()
		}
	}
	return json.Marshal(answer)
}

// failedAt returns when the previous owner stopped serving the shard, at the latest the time of the Grant.
func (ol *ownerLoop) failedAt() protocol.Time {
	granted := ol.takeover.grantedAt
	at := granted
	if ol.prevOwner.epoch == ol.takeover.epoch {
		at = min(at, ol.prevOwner.since)
	}
	if since := ol.m.o.Observer.SilentSince(ol.takeover.from, ol.m.wall(granted)); !since.IsZero() {
		return min(at, since.Sub(ol.m.start)+startsAt)
	}
	ol.m.o.Machine.View(func(_ uint64, s *fsm.State) {
		if s.IsUp(ol.takeover.from) {
			at = min(at, granted-ol.m.o.Timing.Unheard())
		}
	})
	return at
}
