package shard

import (
	"sync"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// quietProposer is that of a node where no batch comes by: riders go only when they are flushed.
type quietProposer struct {
	*fakeProposer
	lock    sync.Mutex
	waiting []func()
}

func (*quietProposer) SubmitShared([]byte, func([]byte, error)) {}

func (q *quietProposer) SubmitRider(cmd []byte, done func([]byte, error)) {
	q.lock.Lock()
	defer q.lock.Unlock()
	q.waiting = append(q.waiting, func() { q.Submit(cmd, done) })
}

func (q *quietProposer) FlushRiders() {
	q.lock.Lock()
	defer q.lock.Unlock()
	for _, send := range q.waiting {
		send()
	}
	q.waiting = nil
}

// quietNode returns a manager that isn't started, whose shard has entries in one lane.
func quietNode(t *testing.T, entries int) (*Manager, *fakeProposer) {
	t.Helper()
	m, p := newTestManager(t, withoutDiscord(handlerFunc(func(Delivery) Outcome { return Outcome{} })))
	m.o.Proposer = &quietProposer{fakeProposer: p}
	journal(t, p, entries)
	return m, p
}

func TestAdoptedEntriesAreAcknowledgedAtOnce(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		m, p := quietNode(t, 50)
		p.do(&fsm.Grant{Bot: "default", Shard: testShard, Epoch: 1, To: refMike, Adopt: true})
		p.do(&fsm.Grant{Bot: "default", Shard: testShard, Epoch: 2, To: refJoe, Adopt: true})
		lead(t, m)
		awaitDone(t, p)
	})
}

func TestStopCommitsWhatWasHandled(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		m, p := quietNode(t, 0)
		lead(t, m)
		wait.Until(t, "the shard is run", func() bool { return m.Status()[testRef].Mine })
		oneEntry(p, "h")
		wait.Until(t, "it is handled", func() bool {
			left, _ := pending(p.machine)
			return m.disp.deferredAcks.Load() == 1 || left == 0
		})
		m.Stop()
		awaitDone(t, p)
	})
}
