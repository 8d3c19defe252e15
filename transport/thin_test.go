package transport

import (
	"context"
	"testing"

	"github.com/botnode/botnode/internal/network/memnet"
)

// TestLargeCallKeepsItsLink: a request and its answer each take longer than a link may be silent.
func TestLargeCallKeepsItsLink(t *testing.T) {
	simulate(t, func(t *testing.T, n *network) {
		w := n.node("w", nil)
		p := n.node("peer", func(o *Options) { o.Network = n.HostOn(1) })
		both := []int{memnet.Outside, 1}
		n.Break(memnet.Fault{From: both, To: both, Link: memnet.Link{Rate: 512 << 10}})
		p.Handle(1, func(_ context.Context, _ Peer, req []byte) ([]byte, error) { return req, nil })
		w.Watch(p.Addr(), "peer")
		const size = 5 << 20
		if answer, err := w.Call(t.Context(), p.Addr(), 1, make([]byte, size)); err != nil || len(answer) != size {
			t.Errorf("%d bytes, %v", len(answer), err)
		}
	})
}
