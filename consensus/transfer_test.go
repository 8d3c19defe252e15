package consensus

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// TestImpossibleTransfers: a transfer to a voter that can't lead is refused, however often it is asked for, and no
// proposal fails meanwhile.
func TestImpossibleTransfers(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		harm func(c *cluster, n *testNode, hang *atomic.Value)
		want error
	}{
		"dead":    {func(c *cluster, n *testNode, _ *atomic.Value) { c.Kill(n, false) }, ErrUnreachable},
		"cut off": {func(c *cluster, n *testNode, _ *atomic.Value) { c.Partition(n) }, ErrUnreachable},
		"behind":  {func(_ *cluster, n *testNode, hang *atomic.Value) { hang.Store(n.id) }, ErrBehind},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var hang atomic.Value // the node whose disk hangs
			resume := make(chan struct{})
			defer close(resume)
			c := newCluster(t, 3, func(o *Options) {
				id := o.ID
				o.Timeouts, o.StoreTimeout = Safe(), time.Minute
				o.Timeouts.Lease = o.Timeouts.Heartbeat
				o.wrapLog = func(inner raft.LogStore) raft.LogStore {
					return &gatedLog{inner, func(uint64) {
						if hang.Load() == id {
							<-resume
						}
					}}
				}
			})
			l, victim := c.Leader(), c.follower()
			tc.harm(c, victim, &hang)
			c.propose(l, "before 1")
			refusals := make(chan error, 2)
			go func() {
				for range cap(refusals) {
					refusals <- l.TransferLeadership(t.Context(), victim.id)
				}
			}()
			for i := 0; len(refusals) < cap(refusals); i++ {
				c.propose(l, fmt.Sprintf("during%d 1", i))
				<-time.After(5 * time.Millisecond)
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
			c.eventually("the healthy follower to lead", func() bool { return c.Leader() != l && c.Leader() != victim })
		})
	}
}

// TestSuccessorFreezesAsItIsAppointed: the leader goes on, and the election that the successor starts when it
// resumes loses no entry.
func TestSuccessorFreezesAsItIsAppointed(t *testing.T) {
	t.Parallel()
	const timeoutNow = 3 // the first byte of that request
	frozen, resume := context.WithCancel(t.Context())
	defer resume()
	c := newCluster(t, 3, func(o *Options) {
		o.RPCTimeout = time.Minute
		o.Layer = &line{StreamLayer: o.Layer, sent: func(b []byte) {
			if b[0] == timeoutNow {
				<-frozen.Done()
			}
		}}
	})
	var term uint64
	c.leaderDoes("appoint a successor", func(l *testNode) error {
		term = l.Term()
		if err := l.TransferLeadership(t.Context(), ""); !errors.Is(err, ErrUnknownOutcome) {
			return errors.Join(ErrNotLeader, err)
		}
		return nil
	})
	c.commit("meanwhile 1")
	resume()
	c.eventually("the late election", func() bool { return c.Leader().Term() > term })
	c.commit("after 1")
	c.EnsureSame()
	if got := fmt.Sprint(c.Leader().toy.read()); !strings.Contains(got, "meanwhile") {
		t.Errorf("the state: %s", got)
	}
}

// line is a layer whose connections pass all data through a function, which may delay it or drop it.
type line struct {
	StreamLayer
	// received is called for the bytes read from an accepted connection.
	received func(n int)
	// sent is called before bytes are written to a dialled connection.
	sent func(b []byte)
	// drops reports whether a write to a dialled connection is lost.
	drops func(n int) bool
}

type lineConn struct {
	net.Conn
	line *line
}

func (l *line) Accept() (net.Conn, error) {
	c, err := l.StreamLayer.Accept()
	if err != nil || l.received == nil {
		return c, err
	}
	return &lineConn{c, l}, nil
}

func (l *line) Dial(addr string, timeout time.Duration) (net.Conn, error) {
	c, err := l.StreamLayer.Dial(addr, timeout)
	if err != nil || l.drops == nil && l.sent == nil {
		return c, err
	}
	return &lineConn{c, l}, nil
}

func (c *lineConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b[:min(len(b), 16<<10)])
	if c.line.received != nil {
		c.line.received(n)
	}
	return n, err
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
	t.Parallel()
	const bytesPerSecond, size = 1 << 20, 5 << 20
	c := newCluster(t, 3, func(o *Options) {
		o.Timeouts, o.RPCTimeout, o.StallTimeout = Safe(), 2*time.Second, 3*time.Second
		o.Layer = &line{StreamLayer: o.Layer, sent: func(b []byte) {
			<-time.After(time.Duration(len(b)) * time.Second / bytesPerSecond)
		}}
	})
	c.commit("large " + strings.Repeat("x", size))
	for _, n := range c.live() {
		if n.wire.mutedUntil.Load() != nil {
			t.Errorf("%s took the transfer for a stall", n.id)
		}
	}
}

// TestMajorityOverAThinLine: one follower dies while the other is far behind on a thin line. The catch-up takes longer
// than a barrier may, and longer than a stall. The leader has to wait for it, and then go on.
func TestMajorityOverAThinLine(t *testing.T) {
	t.Parallel()
	const bytesPerSecond, behind = 2_500_000, 12 << 20
	var (
		thin atomic.Value // the node behind the thin line
		busy sync.Mutex   // held while the line carries something
	)
	c := newCluster(t, 3, func(o *Options) {
		id := o.ID
		o.EstablishTimeout, o.StallTimeout = 300*time.Millisecond, 3*time.Second
		o.Layer = &line{StreamLayer: o.Layer, received: func(n int) {
			if thin.Load() == id {
				busy.Lock()
				defer busy.Unlock()
				<-time.After(time.Duration(n) * time.Second / bytesPerSecond)
			}
		}}
	})
	far := c.follower()
	c.Partition(far)
	for i := range behind >> 17 {
		c.commit(fmt.Sprintf("big%d %s", i, strings.Repeat("x", 1<<17)))
	}
	l := c.Leader()
	last := l.LastIndex()
	for _, n := range c.live() {
		if n != l {
			c.Kill(n, false)
		}
	}
	c.eventually("the leader to step down", func() bool { return !l.IsLeader() })
	thin.Store(far.id)
	c.Heal(far)
	for at := far.LastIndex(); at < last; at = far.LastIndex() {
		c.eventually("the follower to advance", func() bool { return far.LastIndex() > at })
	}
	c.commit("after 1")
	if until := l.wire.mutedUntil.Load(); until != nil {
		t.Error("the catch-up was taken for a stall")
	}
}
