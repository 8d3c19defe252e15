package shard

import (
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// riders is a Proposer that can hold back what is in no hurry until there is
// a batch to ride in, for a few milliseconds.
type riders interface {
	SubmitRider(cmd []byte, done func(res []byte, err error))
	FlushRiders()
}

// acknowledgeLater is acknowledge for an entry whose lane may go on before the
// acknowledgement is applied: it costs no log entry of its own while others
// are on their way. A death in these milliseconds has the entry run again, as
// it would a moment earlier.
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

// awaited reports whether a lane waits for an entry's acknowledgement: this node's behind an entry that had
// another runner before, or that of the node to which the shard has moved.
func (m *Manager) awaited(e *fsm.Entry) bool {
	r := m.known(fsm.ShardRef{Bot: e.Bot, Shard: e.Shard})
	return e.Attempts > 0 || e.Alone || r == nil || !r.status.Load().Mine
}

// ackGrace is how long a node that stops waits for its last acknowledgements.
const ackGrace = 500 * time.Millisecond

// flushAcks commits what is held back when the node stops, or those handlers would run again.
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

// hurry sends what is held back: after a change of owners, lanes of another
// node may wait for it.
func (m *Manager) hurry() {
	if r, ok := m.o.Proposer.(riders); ok {
		r.FlushRiders()
	}
}
