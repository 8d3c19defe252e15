package consensus

import (
	"errors"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

func TestWaitsForAnUnreachableFollower(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		l, n := c.Leader(), c.Follower()
		request := func(term uint64, heartbeat bool) <-chan error {
			header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(l.id), Addr: []byte(l.addr)}
			req := &raft.AppendEntriesRequest{RPCHeader: header, Term: term}
			if !heartbeat {
				req.PrevLogTerm, req.PrevLogEntry = l.lastEntry()
			}
			done := make(chan error, 1)
			go func() {
				var resp raft.AppendEntriesResponse
				done <- l.wire.AppendEntries(raft.ServerID(n.id), raft.ServerAddress(n.addr), req, &resp)
			}()
			return done
		}
		c.Partition(n)
		time.Sleep(Fast().Pace) // or the heartbeat is spared
		l.wire.CloseStreams()
		if err := receive(t, request(l.Term(), true)); !errors.Is(err, errDial) {
			t.Errorf("a heartbeat: %v", err)
		}
		if err := receive(t, request(l.Term()-1, false)); !errors.Is(err, errDial) {
			t.Errorf("a request of an older term: %v", err)
		}
		waits := request(l.Term(), false)
		time.Sleep(3 * l.Raft.opts.RPCTimeout)
		if len(waits) > 0 {
			t.Fatalf("gave up on a member: %v", <-waits)
		}
		c.Heal(n)
		must(t, receive(t, waits))
	})
}

// TestElectionLooksBehindEndedConnections: a node that has led has idle connections to the others. Those to a process
// that has died since must not cost it an election that the next process of that node would decide.
func TestElectionLooksBehindEndedConnections(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		leads := func(id string) *testNode {
			ctx := c.Context()
			if l := c.Leader(); l.id != id {
				must(t, l.TransferLeadership(ctx, id))
			}
			wait.Until(t, id+" to lead", func() bool { return c.Leader().id == id })
			l := c.Leader()
			c.WaitApplied(c.propose(l, "a 1"))
			return l
		}
		once := leads("n3") // the highest id stands, if the logs are equal
		l := leads("n1")
		c.Restart(c.Node("n2"))
		c.WaitApplied(c.propose(l, "b 2"))
		if next := c.failOver(l); next != once {
			t.Errorf("%s leads: the first election failed", next.id)
		}
	})
}

func TestAddressesPreferMembership(t *testing.T) {
	t.Parallel()
	known := map[string]string{"b": "new:1", "self": "wrong:1"}
	a := &addresses{
		self: "self", addr: "me:1",
		resolve: func(id string) (string, bool) { addr, ok := known[id]; return addr, ok },
		servers: func() []Server { return []Server{{ID: "b", Addr: "old:1"}, {ID: "c", Addr: "old:2"}} },
	}
	for id, want := range map[raft.ServerID]raft.ServerAddress{"self": "me:1", "b": "new:1", "c": "old:2"} {
		if got, err := a.ServerAddr(id); err != nil || got != want {
			t.Errorf("%s is at %s, %v; want %s", id, got, err, want)
		}
	}
	if _, err := a.ServerAddr("d"); !errors.Is(err, errNoAddress) {
		t.Errorf("unknown node: %v", err)
	}
}

// TestClosedNodeDialsNobody: a leader whose log hangs can't stop its raft, which goes on asking for connections. Were
// they made, only to be ended at once, its peers would accept one each 10 ms in front of their candidate's.
func TestClosedNodeDialsNobody(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 2, nil)
		l, n := c.Leader(), c.Follower()
		knocks := &countingLayer{StreamLayer: l.opts.Layer}
		raftsLayer := newLayer(knocks, nil, time.Second)
		dial := func() error {
			conn, err := raftsLayer.Dial(raft.ServerAddress(n.addr), time.Second)
			if err == nil {
				err = conn.Close()
			}
			return err
		}
		if err := dial(); err != nil || knocks.dials != 1 {
			t.Fatalf("open: %v, %d dials", err, knocks.dials)
		}
		must(t, raftsLayer.Close())
		if err := dial(); !errors.Is(err, net.ErrClosed) || !errors.Is(err, errDial) || knocks.dials != 1 {
			t.Errorf("closed: %v, %d dials", err, knocks.dials)
		}
	})
}

// countingLayer counts the connections that are asked for.
type countingLayer struct {
	StreamLayer
	dials int
}

func (l *countingLayer) Dial(addr string, timeout time.Duration) (net.Conn, error) {
	l.dials++
	return l.StreamLayer.Dial(addr, timeout)
}
