package shard

import (
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// riders is a Proposer that can hold back a command for a few milliseconds, until it can ride along in a batch.
type riders interface {
	SubmitShared(cmd []byte, done func(res []byte, err error))
	SubmitRider(cmd []byte, done func(res []byte, err error))
	FlushRiders()
}

// acknowledgeLater is acknowledge for an entry whose lane may go on before the acknowledgement is applied. The
// command rides along with others instead of costing a log entry of its own. If the node dies in those milliseconds
// the entry runs again, as it would have a moment earlier.
func (d *dispatcher) acknowledgeLater(e protocol.EntryKey, generation uint64, cmd fsm.Command) {
	r, ok := d.m.o.Proposer.(riders)
	if !ok {
		d.acknowledge(e, generation, cmd)
		return
	}
	b := fsm.Encode(generation, cmd)
	d.riding.Add(1)
	r.SubmitRider(b, func(_ []byte, err error) {
		if d.riding.Add(-1) == 0 && d.m.ctx.Err() != nil {
			d.mail.poke()
		}
		if err != nil {
			d.mail.push(dispatchInput{repeat: &repeat{entry: e, cmd: b, at: d.m.now() + d.m.o.Timing.Retry}})
		}
	})
}

// awaited reports whether a lane waits for an entry's acknowledgement. This node's lane does if the entry had earlier
// attempts or runs alone; another node's lane does if the shard has moved there.
func (m *Manager) awaited(e *fsm.Entry) bool {
	r := m.known(fsm.ShardRef{Bot: e.Bot, Shard: e.Shard})
	return e.Attempts > 0 || e.Alone || r == nil || !r.status.Load().Mine
}

// ackGrace is how long a stopping node waits for its last acknowledgements.
const ackGrace = 500 * time.Millisecond

// flushAcks commits the held-back acknowledgements when the node stops, or their handlers would run again.
func (d *dispatcher) flushAcks() {
	limit := time.After(ackGrace)
	for d.riding.Load() > 0 && d.m.Fresh() {
		d.m.hurry()
		select {
		case <-d.mail.wake:
		case <-limit:
			return
		}
	}
}

// hurry sends the held-back commands at once. After a change of owners, another node's lanes may wait for them.
func (m *Manager) hurry() {
	if r, ok := m.o.Proposer.(riders); ok {
		r.FlushRiders()
	}
}
