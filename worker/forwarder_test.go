package worker

import (
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestForwarderKeepsFewSilentConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const requests = 3000
		var silent, arrived atomic.Int64
		var all sync.WaitGroup
		f := &forwarder{opening: make(chan struct{}, maxOpening), dial: func(context.Context) (net.Conn, error) {
			if silent.Add(1) > 512 {
				return nil, net.ErrClosed // as the node's limit does
			}
			<-time.After(time.Second) // the handshake
			node, far := net.Pipe()
			all.Go(func() {
				first := make([]byte, 3)
				if _, err := io.ReadFull(far, first); err == nil && string(first) == "GET" {
					arrived.Add(1)
				}
				silent.Add(-1)
				_ = far.Close()
			})
			return node, nil
		}}
		for i := range 2 * requests {
			program, client := net.Pipe()
			all.Go(func() { f.forward(t.Context(), client) })
			all.Go(func() {
				if i%2 == 0 { // the other connections are never used
					_, _ = io.WriteString(program, "GET")
				}
				<-time.After(time.Minute)
				_ = program.Close()
			})
		}
		all.Wait()
		if arrived.Load() != requests {
			t.Errorf("%d of %d requests have arrived", arrived.Load(), requests)
		}
	})
}
