package transport

import (
	"syscall"
	"testing"
	"time"
)

// On a network in memory, the end of a host is a death as on a real one.
func TestNetworkInMemory(t *testing.T) {
	simulate(t, func(t *testing.T, n *network) {
		w, events := n.watcher(nil, defaultTiming)
		host := n.Host()
		p := n.node("peer", func(o *Options) { o.Network, o.Incarnation = host, 7 })
		w.Watch(p.Addr(), "peer")
		await(t, events, Up, 7)
		host.Kill()
		atOnce(t, events, Dead, 7)
		n.node("peer", func(o *Options) { o.Bind, o.Incarnation = p.Addr(), 8 })
		await(t, events, Up, 8)
	})
}

// A peer that starts again calls, and is dialled at once instead of after the
// wait that has grown while it was away.
func TestCallingPeerIsDialledAtOnce(t *testing.T) {
	simulate(t, func(t *testing.T, n *network) {
		slow := defaultTiming
		slow.backoffMin, slow.backoffMax = time.Hour, time.Hour
		w, events := n.watcher(nil, slow)
		p := n.node("peer", incarnation(1))
		w.Watch(p.Addr(), "peer")
		await(t, events, Up, 1)
		must(t, p.Close())
		if e := await(t, events, Dead, 1); !isRefused(e.Err) {
			t.Errorf("%v, want %v", e.Err, syscall.ECONNREFUSED)
		}
		next := n.node("peer", func(o *Options) { o.Bind, o.Incarnation = p.Addr(), 2 })
		if _, err := next.Probe(testContext(t), w.Addr()); err != nil {
			t.Fatal(err)
		}
		atOnce(t, events, Up, 2)
	})
}
