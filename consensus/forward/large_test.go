package forward

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// TestTooLargeIsRefusedAlike: what exceeds a bound is refused at once, on the leader and
// on a follower, as something that surely was not appended; what is under way beside it
// isn't disturbed.
func TestTooLargeIsRefusedAlike(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, 64)
		for _, n := range []*testNode{c.Leader(), c.Follower()} {
			p := c.proposer(n, func(o *Options) { o.MaxCommandBytes, o.MaxBatchBytes = 100, 40 })
			ctx := c.Context()
			var wg sync.WaitGroup
			for range 20 {
				wg.Add(2)
				p.Submit([]byte("small 1"), func(_ []byte, err error) {
					defer wg.Done()
					if err != nil {
						t.Errorf("%s: one that is small enough: %v", n.ID(), err)
					}
				})
				p.SubmitRider([]byte(strings.Repeat("r", 101)), func(_ []byte, err error) {
					defer wg.Done()
					if !errors.Is(err, consensus.ErrTooLarge) {
						t.Errorf("%s: a large rider: %v", n.ID(), err)
					}
				})
				for _, size := range []int{80, 101} { // for an entry, and as a command
					_, err := p.Propose(ctx, []byte(strings.Repeat("l", size)))
					if !errors.Is(err, consensus.ErrTooLarge) || !consensus.NotAppended(err) {
						t.Errorf("%s: %d bytes: %v", n.ID(), size, err)
					}
				}
			}
			wg.Wait()
		}
	})
}

// TestLargeEntryGetsMoreTime: a large entry outlasts CallTimeout, and the small one behind it doesn't end the stream.
// Nor does the small one before it, whose answer never comes.
func TestLargeEntryGetsMoreTime(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const timeout = time.Second
		c := newCluster(t, 3, 0)
		n := c.Follower()
		p := c.proposer(n, func(o *Options) {
			o.CallTimeout = timeout
			o.Caller = consensus.CallerFunc(func(ctx context.Context, addr string, req []byte) ([]byte, error) {
				answer, err := c.Port(n).Call(ctx, addr, forwarding, req)
				delay := 2 * timeout
				if bytes.Contains(req, []byte("before")) {
					delay = time.Hour
				}
				return answer, errors.Join(err, pause.For(ctx, delay))
			})
		})
		var outcomes []chan error
		for _, cmd := range []string{"before 1", "large " + strings.Repeat("x", 4<<20), "behind 1"} {
			outcome := make(chan error, 1)
			outcomes = append(outcomes, outcome)
			p.Submit([]byte(cmd), func(_ []byte, err error) { outcome <- err })
		}
		if err := <-outcomes[0]; !errors.Is(err, consensus.ErrUnknownOutcome) {
			t.Errorf("the entry without an answer: %v", err)
		}
		if err := errors.Join(<-outcomes[1], <-outcomes[2]); err != nil {
			t.Error(err)
		}
	})
}
