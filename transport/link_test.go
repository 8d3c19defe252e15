package transport

import (
	"context"
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/botnode/botnode/internal/network/memnet"
)

func TestRestartIsDeathThenUp(t *testing.T) {
	simulate(t, func(t *testing.T, n *network) {
		w, events := n.watcher(nil, defaultTiming)
		p := n.node("peer", incarnation(1))
		w.Watch(p.Addr(), "peer")
		await(t, events, Up, 1)
		_ = p.Close()
		await(t, events, Dead, 1)
		n.node("peer", func(o *Options) { o.Bind, o.Incarnation = p.Addr(), 2 })
		await(t, events, Up, 2)
		none(t, events, 2*defaultTiming.cut)
	})
}

func TestNewIncarnationProvesDeathOfTheOld(t *testing.T) {
	simulate(t, func(t *testing.T, n *network) {
		// Through a proxy, the successor is up before the link to the old one ends.
		w, events := n.watcher(nil, defaultTiming)
		old := n.node("peer", incarnation(1))
		px := n.cutter(old.Addr())
		w.Watch(px.addr(), "peer")
		await(t, events, Up, 1)
		next := n.node("peer", incarnation(2))
		px.retarget(next.Addr())
		px.cut()
		await(t, events, Dead, 1)
		await(t, events, Up, 2)
		none(t, events, 2*defaultTiming.cut)
	})
}

func TestCutConnectionIsNoDeath(t *testing.T) {
	simulate(t, func(t *testing.T, n *network) {
		w, events := n.watcher(nil, defaultTiming)
		p := n.node("peer", nil)
		px := n.cutter(p.Addr())
		w.Watch(px.addr(), "peer")
		await(t, events, Up, 1)
		for range 5 {
			px.cut()
			synctest.Wait()
		}
		none(t, events, 2*defaultTiming.cut)
		// A proxy that cuts in the handshake looks like a dying process for a while.
		px.retarget("")
		px.cut()
		await(t, events, Lost, 1)
		px.retarget(p.Addr())
		await(t, events, Up, 1)
	})
}

func TestPartitionIsLostNeverDead(t *testing.T) {
	simulate(t, func(t *testing.T, n *network) {
		w, events := n.watcher(nil, defaultTiming)
		p := n.node("peer", func(o *Options) { o.Network = n.HostOn(1) })
		w.Watch(p.Addr(), "peer")
		await(t, events, Up, 1)
		heal := n.Partition([]int{memnet.Outside}, []int{1})
		await(t, events, Lost, 1)
		none(t, events, 2*defaultTiming.cut)
		heal()
		await(t, events, Up, 1)
	})
}

func TestHangingListenerIsLostNeverDead(t *testing.T) {
	simulate(t, func(t *testing.T, n *network) {
		w, events := n.watcher(nil, defaultTiming)
		l := n.listener() // a backlog that nobody empties
		w.Watch(l.Addr().String(), "peer")
		await(t, events, Lost, 0)
		none(t, events, 2*defaultTiming.cut)
		if err := w.Close(); err != nil { // also with a dial under way
			t.Error(err)
		}
	})
}

func TestUnwatchAndWrongPeer(t *testing.T) {
	simulate(t, func(t *testing.T, n *network) {
		w, events := n.watcher(nil, defaultTiming)
		p := n.node("other", nil)
		w.Watch(p.Addr(), "peer")
		await(t, events, Lost, 0)
		w.Watch(p.Addr(), "other")
		e := await(t, events, Up, 1)
		if e.Peer.ID != "other" {
			t.Errorf("got %q", e.Peer.ID)
		}
		w.Unwatch(p.Addr())
		_ = p.Close()
		none(t, events, 2*defaultTiming.cut)
	})
}

// cutter is a TCP proxy whose connections can be cut while its listener lives.
type cutter struct {
	l      net.Listener
	host   *memnet.Host
	mu     sync.Mutex
	target string
	conns  []net.Conn
	wg     sync.WaitGroup
}

func (n *network) cutter(target string) *cutter {
	c := &cutter{l: n.listener(), host: n.Host(), target: target}
	c.wg.Go(c.run)
	n.t.Cleanup(func() {
		_ = c.l.Close()
		c.cut()
		c.wg.Wait()
	})
	return c
}

func (c *cutter) addr() string { return c.l.Addr().String() }

func (c *cutter) run() {
	for {
		in, err := c.l.Accept()
		if err != nil {
			return
		}
		c.mu.Lock()
		out, err := c.host.DialContext(context.Background(), "tcp", c.target)
		if err != nil {
			_ = in.Close()
		} else {
			c.conns = append(c.conns, in, out)
			c.wg.Go(func() { _, _ = io.Copy(in, out); _ = in.Close() })
			c.wg.Go(func() { _, _ = io.Copy(out, in); _ = out.Close() })
		}
		c.mu.Unlock()
	}
}

func (c *cutter) retarget(addr string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.target = addr
}

func (c *cutter) cut() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, x := range c.conns {
		_ = x.Close()
	}
	c.conns = nil
}
