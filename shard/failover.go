package shard

import (
	"encoding/json"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// A failover's silence begins when the old owner stops serving the shard, which is before the Grant. The new owner
// finds that time in one of three ways, by what is left of the old one:
//
//   - It is dead or unreachable: the Witness knows since when.
//   - It lives and doesn't reach Discord: the move is announced, and the target asks it.
//   - It lives and the leader doesn't hear it: the leader has waited Timing.Unheard.

// silentFor is an owner's answer to msgSilent.
type silentFor struct {
	MS int64 `json:"silent_ms"` // how long the shard has had no connection with events; 0 while it has one
}

// ownerSilent is that answer in a runner's mail. The Owner never sees it.
type ownerSilent struct {
	protocol.Input
	epoch uint64 // of the announced Grant
	since protocol.Time
}

// askOwner asks a shard's owner, at the announcement of a move, since when the shard has been silent.
func (r *runner) askOwner(epoch uint64) {
	v := r.m.view(r.ref)
	if v.Owner.None() {
		return
	}
	r.call(v.Owner.ID, message{Kind: msgSilent}, func(answer []byte) {
		var silent silentFor
		if json.Unmarshal(answer, &silent) == nil && silent.MS > 0 {
			r.mail.push(ownerSilent{epoch: epoch, since: r.m.now() - time.Duration(silent.MS)*time.Millisecond})
		}
	})
}

// answerSilent answers msgSilent.
func (m *Manager) answerSilent(ref fsm.ShardRef) ([]byte, error) {
	var answer silentFor
	if r := m.known(ref); r != nil {
		if st := r.status.Load(); st.Mine && st.silent != 0 {
			answer.MS = (m.now() - st.silent).Milliseconds()
		}
	}
	return json.Marshal(answer)
}

// failedAt returns when the previous owner stopped serving the shard, at the latest the time of the Grant.
func (r *runner) failedAt() protocol.Time {
	granted := r.takes.since
	at := granted
	if r.told.epoch == r.takes.epoch {
		at = min(at, r.told.since)
	}
	if since := r.m.o.Witness.SilentSince(r.takes.from, r.m.wall(granted)); !since.IsZero() {
		return min(at, since.Sub(r.m.start)+startsAt)
	}
	r.m.o.Machine.View(func(_ uint64, s *fsm.State) {
		if s.IsUp(r.takes.from) {
			at = min(at, granted-r.m.o.Timing.Unheard())
		}
	})
	return at
}
