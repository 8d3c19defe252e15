package shard

import "github.com/botnode/botnode/fsm"

// submit proposes a command. An answer that can't be decoded counts as an unknown outcome.
func (m *Manager) submit(cmd []byte, done func(fsm.Result, error)) {
	m.o.Proposer.Submit(cmd, decoding(done))
}

// tookEffect reports whether a command was applied, either now or when it was proposed before.
func tookEffect(res fsm.Result) bool { return res.Code == fsm.OK || res.Code == fsm.Old }

// decoding turns a function that takes a result into one that takes a Proposer's answer.
func decoding(done func(fsm.Result, error)) func([]byte, error) {
	return func(b []byte, err error) {
		if err != nil {
			done(fsm.Result{}, err)
			return
		}
		done(fsm.DecodeResult(b))
	}
}

// submitAndWait proposes a command and waits for its outcome, or until the manager stops.
func (m *Manager) submitAndWait(cmd []byte) (fsm.Result, error) { return m.submitForWait(cmd)() }

// submitForWait proposes a command, and returns the function that waits for its outcome, or until the manager stops.
func (m *Manager) submitForWait(cmd []byte) (wait func() (fsm.Result, error)) {
	var res fsm.Result
	answered := make(chan error, 1)
	m.submit(cmd, func(r fsm.Result, err error) {
		res = r
		answered <- err
	})
	return func() (fsm.Result, error) {
		select {
		case err := <-answered:
			return res, err
		case <-m.ctx.Done():
			return fsm.Result{}, errStopping
		}
	}
}

// leadSubmit is submit for decisions of this node as the leader of term. It is
// called on goroutines of the manager only.
func (m *Manager) leadSubmit(term uint64, cmd []byte, done func(fsm.Result, error)) {
	wait := m.o.Proposer.Lead(term, cmd)
	m.wg.Go(func() {
		decoding(done)(wait(m.ctx))
	})
}

// congestedAbove is how many bytes a node's shards may have in flight together before each is held to about one full
// batch. It is half of the Proposer's queue, which blocks the owner loops when it is full.
const congestedAbove = 16 * fsm.MaxBatch

// countInFlight counts the bytes of an owner's proposal until the returned function, which calls done, is called.
func (m *Manager) countInFlight(bytes int, done func(fsm.Result, error)) func(fsm.Result, error) {
	m.bytesInFlight.Add(int64(bytes))
	return func(res fsm.Result, err error) {
		m.bytesInFlight.Add(-int64(bytes))
		done(res, err)
	}
}

func (m *Manager) isCongested() bool { return m.bytesInFlight.Load() > congestedAbove }
