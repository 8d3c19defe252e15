package consensus

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/internal/testkit/simtest"
)

// TestCloseAnswersWhatIsCommitted: a state machine that takes longer than Close waits for proposals at all has what is
// committed before raft stops. Raft would forget the futures, and a goroutine would wait for each.
func TestCloseAnswersWhatIsCommitted(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		resume := make(chan struct{})
		c := newCluster(t, 1, func(o *Options) { o.Machine = hangingMachine{o.Machine, resume} })
		n := c.Leader()
		var futures []*Future
		for range 10 {
			futures = append(futures, n.Propose([]byte("hang")))
			synctest.Wait() // or raft takes them together
		}
		closed := make(chan error, 1)
		go func() { closed <- n.Close() }()
		<-n.ctx.Done()
		time.Sleep(abandonTimeout - waitPoll)
		if n.raft.State() == raft.Shutdown {
			t.Error("raft stops before its entries are applied")
		}
		close(resume)
		for i, f := range futures {
			if _, _, err := f.Wait(t.Context()); err != nil {
				t.Errorf("proposal %d: %v", i, err)
			}
		}
		if err := <-closed; err != nil {
			t.Error(err)
		}
	})
}
