package consensus

import (
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/internal/testkit/simtest"
)

// TestHeartbeatsChangeTheTermInTurn has a follower's main loop wait for its disk. Heartbeats of its term are answered
// meanwhile, or its leader would lose its lease; one of a higher term waits for the loop, which does what it has begun
// by the term in which it began.
func TestHeartbeatsChangeTheTermInTurn(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		l, f := c.Leader(), c.Follower()
		resume := f.disk.hangs()
		defer resume()
		c.propose(l, "a 1")
		synctest.Wait()
		term := f.Term()
		beat := func(term uint64) (bool, error) {
			req := &raft.AppendEntriesRequest{Term: term, RPCHeader: raft.RPCHeader{
				ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(l.id), Addr: []byte(l.addr),
			}}
			var resp raft.AppendEntriesResponse
			err := l.wire.NetworkTransport.AppendEntries(raft.ServerID(f.id), raft.ServerAddress(f.addr), req, &resp)
			return resp.Success, err
		}
		higher := make(chan error, 1)
		go func() {
			ok, err := beat(term + 1)
			if err == nil && !ok {
				t.Error("a heartbeat of a higher term is refused")
			}
			higher <- err
		}()
		synctest.Wait()
		if ok, err := beat(term); !ok || err != nil {
			t.Fatalf("a heartbeat while the disk is slow: %v, %v", ok, err)
		}
		if got := f.Term(); got != term || len(higher) > 0 {
			t.Errorf("the term is %d beside the main loop, which began in %d", got, term)
		}
		resume()
		if err := <-higher; err != nil {
			t.Error(err)
		}
		if got := f.Term(); got <= term {
			t.Errorf("term %d, was told of %d", got, term+1)
		}
	})
}
