package worker

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/pause"
)

// lingerTime is how long a node may take to read what a copy has sent last.
const lingerTime = time.Second

// forwarder is a loopback port that leads to a node elsewhere. It adds no key: the node checks each request.
type forwarder struct {
	ln   net.Listener
	dial func(context.Context) (net.Conn, error)
}

func newForwarder(dial func(context.Context) (net.Conn, error)) (*forwarder, error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("can't listen on a loopback port for the worker: %w", err)
	}
	return &forwarder{ln: ln, dial: dial}, nil
}

// serve forwards connections until ctx has ended and close was called.
func (f *forwarder) serve(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for {
		conn, err := f.ln.Accept()
		if err == nil {
			wg.Go(func() { f.forward(ctx, conn) })
		} else if pause.For(ctx, firstRetry) != nil { // descriptors may be free again by then
			return
		}
	}
}

func (f *forwarder) close() { _ = f.ln.Close() }

// forward copies both ways until one side ends.
func (f *forwarder) forward(ctx context.Context, client net.Conn) {
	defer func() { _ = client.Close() }()
	dialing, cancel := context.WithTimeout(ctx, connectTimeout)
	node, err := f.dial(dialing)
	cancel()
	if err != nil {
		return // the copy sees a closed connection, as if it had dialled itself
	}
	closeBoth := func() {
		_ = client.Close()
		_ = node.Close()
	}
	defer context.AfterFunc(ctx, closeBoth)()
	var wg sync.WaitGroup
	wg.Go(func() {
		_, _ = io.Copy(node, client)
		// Closing at once, with unread input, would reset the connection and discard the copy's last report.
		if half, ok := node.(interface{ CloseWrite() error }); ok {
			_ = half.CloseWrite()
		}
		_ = node.SetReadDeadline(time.Now().Add(lingerTime))
	})
	_, _ = io.Copy(client, node)
	_ = client.Close()
	_ = node.SetDeadline(time.Now().Add(lingerTime))
	_, _ = io.Copy(io.Discard, node)
	closeBoth()
	wg.Wait()
}
