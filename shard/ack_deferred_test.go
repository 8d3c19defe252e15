package shard

import (
	"context"
	"errors"
	"sync"
	"testing"

	"github.com/botnode/botnode/fsm"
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
	away := errors.New("discord is away")
	m, p := newTestManager(t, &BotOptions{
		Name: "default", Handlers: handlerFunc(func(Delivery) Outcome { return Outcome{} }), Token: func() string { return "t" },
		GatewayURL: func(context.Context) (string, error) { return "", away },
		Info:       func(context.Context) (GatewayInfo, error) { return GatewayInfo{}, away },
	})
	m.o.Proposer = &quietProposer{fakeProposer: p}
	journal(t, p, entries)
	t.Cleanup(m.Stop)
	return m, p
}

func TestAdoptedEntriesAreAcknowledgedAtOnce(t *testing.T) {
	t.Parallel()
	m, p := quietNode(t, 50)
	p.do(&fsm.Grant{Bot: "default", Shard: testShard, Epoch: 1, To: refMike, Adopt: true})
	p.do(&fsm.Grant{Bot: "default", Shard: testShard, Epoch: 2, To: refJoe, Adopt: true})
	m.Start()
	m.SetLeadership(1, true)
	eventually(t, "all are done", func() bool { left, _ := pending(p.machine); return left == 0 })
}

func TestStopCommitsWhatWasHandled(t *testing.T) {
	t.Parallel()
	m, p := quietNode(t, 0)
	m.Start()
	m.SetLeadership(1, true)
	eventually(t, "the shard is run", func() bool { return m.Status()[fsm.ShardRef{Bot: "default", Shard: testShard}].Mine })
	oneEntry(p, "h")
	eventually(t, "it is handled", func() bool { left, _ := pending(p.machine); return m.disp.deferredAcks.Load() == 1 || left == 0 })
	m.Stop()
	eventually(t, "it is acknowledged", func() bool { left, _ := pending(p.machine); return left == 0 })
}
