package transport

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/internal/network/memnet"
)

// blackhole is a network that can swallow what is sent. A connection that has lost
// something doesn't work again when the network does: the kernel would send again
// later than any test waits.
type blackhole struct {
	Network
	mu    sync.Mutex
	cut   bool
	conns []*swallowed
}

// swallowed is a connection of a blackhole.
type swallowed struct {
	net.Conn
	mu   sync.Mutex
	dead bool // nothing passes any more
	lost bool // something was sent meanwhile
}

func (b *blackhole) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	b.mu.Lock()
	cut := b.cut
	b.mu.Unlock()
	if cut {
		<-ctx.Done() // its SYN is lost
		return nil, ctx.Err()
	}
	c, err := b.Network.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	s := &swallowed{Conn: c}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.conns = append(b.conns, s)
	return s, nil
}

// set cuts the network, or heals it.
func (b *blackhole) set(cut bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.cut = cut
	for _, c := range b.conns {
		c.mu.Lock()
		c.dead = cut || c.lost
		c.mu.Unlock()
	}
}

func (s *swallowed) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.dead {
		s.lost = true
		return len(p), nil
	}
	return s.Conn.Write(p)
}

// A network that works again is noticed while the connection that it had cut still
// waits, and streams on which an answer is awaited end, but for idle ones. An idle one that is dead ends
// soon after its next use.
func TestHealedNetworkEndsWhatWaits(t *testing.T) {
	simulate(t, func(t *testing.T, n *network) {
		timing := defaultTiming
		timing.cut = time.Hour
		hole := &blackhole{Network: n.Host()}
		w, events := n.watcher(func(o *Options) { o.Network = hole }, timing)
		p := n.node("peer", incarnation(7))
		stream := func() net.Conn {
			c, err := w.RaftLayer().Dial(p.Addr(), time.Second)
			must(t, err)
			t.Cleanup(func() { _ = c.Close() })
			far, err := p.RaftLayer().Accept()
			must(t, err)
			go func() { _, _ = io.Copy(far, far) }() // until its other end is closed
			return c
		}
		p.RaftLayer() // before anybody dials it
		idle, stuck, forgotten := stream(), stream(), stream()
		forgottenByRouter := hole.conns[len(hole.conns)-1]
		say := func(c net.Conn) error {
			if err := c.SetDeadline(time.Now().Add(10 * time.Second)); err != nil {
				return err
			}
			if _, err := c.Write([]byte("x")); err != nil {
				return err
			}
			_, err := c.Read(make([]byte, 1))
			return err
		}
		must(t, errors.Join(say(idle), say(stuck), say(forgotten)))
		w.Watch(p.Addr(), "peer")
		await(t, events, Up, 7)

		forgottenByRouter.lost = true
		hole.set(true)
		ended := make(chan error, 1)
		go func() { ended <- say(stuck) }()
		await(t, events, Lost, 7)
		hole.set(false)
		await(t, events, Up, 7)
		synctest.Wait()
		if len(ended) == 0 {
			t.Error("what waited still does")
		} else if err := <-ended; err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("what waited ended with %v", err)
		}
		if err := say(idle); err != nil {
			t.Errorf("the idle stream: %v", err)
		}
		begun := time.Now()
		if err := say(forgotten); err == nil || time.Since(begun) != timing.silence {
			t.Errorf("an idle stream that is dead has ended after %v, with %v", time.Since(begun), err)
		}
		if err := say(idle); err != nil {
			t.Errorf("the idle stream, once its time limit is over: %v", err)
		}
	})
}

// A lost packet doesn't hold up a connection until the kernel sends it again.
func TestDialAsksAgain(t *testing.T) {
	simulate(t, func(t *testing.T, n *network) {
		w := n.node("w", nil)
		p := n.node("peer", func(o *Options) { o.Network = n.HostOn(1) })
		begun := time.Now()
		time.AfterFunc(time.Millisecond, n.Partition([]int{memnet.Outside}, []int{1}))
		if _, err := w.Probe(testContext(t), p.Addr()); err != nil || time.Since(begun) != hedgeEvery {
			t.Errorf("after %v: %v", time.Since(begun), err)
		}
	})
}
