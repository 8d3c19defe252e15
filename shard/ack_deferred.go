package shard

import (
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// batchingProposer is a Proposer that can hold back a command for a few milliseconds, so that the command shares a log
// entry with others. A rider is a command that waits for a log entry which is written anyway.
type batchingProposer interface {
	SubmitShared(cmd []byte, done func(res []byte, err error))
	SubmitRider(cmd []byte, done func(res []byte, err error))
	FlushRiders()
}

// acknowledgeLater is like acknowledge, for an entry whose lane (its queue of ordered runs) may go on before the
// acknowledgement is applied. The command waits to share a log entry with others, instead of costing one of its own. If
// the node dies during that wait of a few milliseconds, the entry's handlers run again, as they would have if the node
// had died a moment earlier.
func (d *dispatcher) acknowledgeLater(e protocol.EntryKey, generation uint64, cmd fsm.Command) {
	r, ok := d.m.o.Proposer.(batchingProposer)
	if !ok {
		d.acknowledge(e, generation, cmd)
		return
	}
	b := fsm.Encode(generation, cmd)
	d.deferredAcks.Add(1)
	r.SubmitRider(b, func(_ []byte, err error) {
		if d.deferredAcks.Add(-1) == 0 && d.m.ctx.Err() != nil {
			d.mail.notify()
		}
		if err != nil {
			d.mail.push(dispatchInput{retry: &pendingAck{entry: e, cmd: b, at: d.m.now() + d.m.o.Timing.Retry}})
		}
	})
}

// ackAwaited reports whether a lane waits for an entry's acknowledgement. This node's lane does if the entry had
// earlier attempts or runs alone; another node's lane does if the shard has moved there.
func (m *Manager) ackAwaited(e *fsm.Entry) bool {
	ol := m.findOwnerLoop(fsm.ShardRef{Bot: e.Bot, Shard: e.Shard})
	return e.Attempts > 0 || e.Alone || ol == nil || !ol.status.Load().Mine
}

// ackGrace is how long a stopping node waits for its last acknowledgements.
const ackGrace = 500 * time.Millisecond

// flushAcks commits the held-back acknowledgements when the node stops. Otherwise their handlers would run again.
func (d *dispatcher) flushAcks() {
	limit := time.After(ackGrace)
	for d.deferredAcks.Load() > 0 && d.m.Fresh() {
		d.m.flushDeferred()
		select {
		case <-d.mail.wake:
		case <-limit:
			return
		}
	}
}

// flushDeferred sends the held-back commands at once. After a change of owners, another node's lanes may wait for them.
func (m *Manager) flushDeferred() {
	if r, ok := m.o.Proposer.(batchingProposer); ok {
		r.FlushRiders()
	}
}
