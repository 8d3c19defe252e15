package consensus

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestImpossibleTransfers: a transfer to a voter that can't lead is refused, however often it is asked for, and no
// proposal fails meanwhile.
func TestImpossibleTransfers(t *testing.T) {
	for name, tc := range map[string]struct {
		harm func(c *cluster, n *testNode)
		want error
	}{
		"dead":    {func(c *cluster, n *testNode) { c.Kill(n, false) }, ErrUnreachable},
		"cut off": {func(c *cluster, n *testNode) { c.Partition(n) }, ErrUnreachable},
		"behind":  {func(c *cluster, n *testNode) { c.t.Cleanup(n.disk.hangs()) }, ErrBehind},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			c := newCluster(t, 3, func(o *Options) { o.StoreTimeout = time.Minute })
			l, victim := c.Leader(), c.Follower()
			tc.harm(c, victim)
			c.propose(l, "before 1")
			refusals := make(chan error, 2)
			go func() {
				for range cap(refusals) {
					refusals <- l.TransferLeadership(t.Context(), victim.id)
				}
			}()
			for i := 0; len(refusals) < cap(refusals); i++ {
				c.propose(l, fmt.Sprintf("during%d 1", i))
				time.Sleep(20 * time.Millisecond)
			}
			for range cap(refusals) {
				if err := <-refusals; !errors.Is(err, tc.want) || !strings.Contains(err.Error(), victim.id) {
					t.Errorf("transfer: %v, want %v", err, tc.want)
				}
			}
			c.propose(l, "after 1")

			if err := l.TransferLeadership(t.Context(), ""); err != nil {
				t.Fatalf("transfer to any: %v", err)
			}
			wait.Until(t, "the healthy follower to lead", func() bool {
				return c.Leader() != l && c.Leader() != victim
			})
		})
	}
}

// TestSuccessorFreezesAsItIsAppointed: the leader goes on, and the election that the successor starts when it
// resumes loses no entry.
func TestSuccessorFreezesAsItIsAppointed(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const timeoutNow = 3 // the first byte of that request
		frozen, resume := context.WithCancel(t.Context())
		defer resume()
		c := newCluster(t, 3, func(o *Options) {
			o.Layer = &line{StreamLayer: o.Layer, sent: func(b []byte) {
				if b[0] == timeoutNow {
					<-frozen.Done()
				}
			}}
		})
		term := c.Leader().Term()
		if err := c.Leader().TransferLeadership(t.Context(), ""); !errors.Is(err, ErrUnknownOutcome) {
			t.Fatalf("the transfer: %v", err)
		}
		c.commit("meanwhile 1")
		resume()
		wait.Until(t, "the late election", func() bool { return c.Leader().Term() > term })
		c.commit("after 1")
		c.EnsureSame()
		if got := fmt.Sprint(c.Leader().toy.read()); !strings.Contains(got, "meanwhile") {
			t.Errorf("the state: %s", got)
		}
	})
}

// line is a layer whose dialled connections pass all data through a function, which may delay it or drop it.
type line struct {
	StreamLayer
	// sent is called before bytes are written to a dialled connection.
	sent func(b []byte)
	// drops reports whether a write to a dialled connection is lost.
	drops func(n int) bool
}

type lineConn struct {
	net.Conn
	line *line
}

func (l *line) Dial(addr string, timeout time.Duration) (net.Conn, error) {
	c, err := l.StreamLayer.Dial(addr, timeout)
	if err != nil {
		return c, err
	}
	return &lineConn{c, l}, nil
}

func (c *lineConn) Write(b []byte) (int, error) {
	if c.line.drops != nil && c.line.drops(len(b)) {
		return len(b), nil
	}
	if c.line.sent != nil {
		c.line.sent(b)
	}
	return c.Conn.Write(b)
}

// TestLargeEntryOverAThinLine: one entry needs longer on its line than a request may take, and than a stall.
func TestLargeEntryOverAThinLine(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const bytesPerSecond, size = 512 << 10, 5 << 20
		c := newCluster(t, 3, func(o *Options) {
			o.Layer = &line{StreamLayer: o.Layer, sent: func(b []byte) {
				time.Sleep(time.Duration(len(b)) * time.Second / bytesPerSecond)
			}}
		})
		c.commit("large " + strings.Repeat("x", size))
		for _, n := range c.Live() {
			if n.wire.mutedUntil.Load() != nil {
				t.Errorf("%s took the transfer for a stall", n.id)
			}
		}
	})
}

// TestMajorityOverAThinLine: one follower dies while the other is far behind on a thin line. The catch-up takes longer
// than a barrier may, and longer than a stall. The leader has to wait for it, and then go on.
func TestMajorityOverAThinLine(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const behind = 12 << 20
		c := newCluster(t, 3, nil)
		far := c.Follower()
		c.Partition(far)
		for i := range behind >> 17 {
			c.commit(fmt.Sprintf("big%d %s", i, strings.Repeat("x", 1<<17)))
		}
		l := c.Leader()
		c.Kill(c.Follower(), false)
		wait.Until(t, "the leader to step down", func() bool { return !l.IsLeader() })
		c.Break(nil, []*testNode{far}, memnet.Link{Rate: 1 << 20})
		c.Heal(far)
		c.commit("after 1")
		if until := l.wire.mutedUntil.Load(); until != nil {
			t.Error("the catch-up was taken for a stall")
		}
	})
}
