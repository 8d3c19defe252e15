package worker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/base/pause"
)

// lingerTime is how long a connection stays open after one side has ended, so that the node can still read what the
// worker has sent last.
const lingerTime = time.Second

// maxOpening bounds the connections to the node that have yet to get their first bytes. A node closes such connections
// if it has over 512, which a program with thousands of requests at once would exceed.
const maxOpening = 128

// forwarder is a TCP proxy from a loopback port to a node in another process. A worker's add-on only speaks plain HTTP
// to 127.0.0.1, and so reaches such a node through a forwarder. The forwarder adds no credentials: the node checks the
// key of each request itself.
type forwarder struct {
	ln   net.Listener
	dial func(context.Context) (net.Conn, error)
	// opening has an element for each call of open that is dialling.
	opening chan struct{}
}

func newForwarder(dial func(context.Context) (net.Conn, error)) (*forwarder, error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("can't listen on a loopback port for the worker: %w", err)
	}
	return &forwarder{ln: ln, dial: dial, opening: make(chan struct{}, maxOpening)}, nil
}

// serve forwards connections until ctx has ended and close was called.
func (f *forwarder) serve(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for {
		conn, err := f.ln.Accept()
		if err == nil {
			wg.Go(func() { f.forward(ctx, conn) })
		} else if pause.For(ctx, firstRetry) != nil { // the failure may pass, as a lack of descriptors does
			return
		}
	}
}

func (f *forwarder) close() { _ = f.ln.Close() }

// forward connects a client to the node, and passes the bytes on in both directions until one side ends.
func (f *forwarder) forward(ctx context.Context, client net.Conn) {
	defer func() { _ = client.Close() }()
	defer context.AfterFunc(ctx, func() { _ = client.Close() })()
	node, err := f.open(ctx, client)
	if err != nil {
		return // the worker sees a closed connection, as if it had dialled the node itself
	}
	closeBoth := func() {
		_ = client.Close()
		_ = node.Close()
	}
	defer context.AfterFunc(ctx, closeBoth)()
	var wg sync.WaitGroup
	wg.Go(func() {
		_, _ = io.Copy(node, client)
		// Only the sending half is closed. A full close with unread input would reset the connection, and so discard
		// the worker's last report.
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

// open waits for a client's first bytes, and returns a connection to the node that has been sent them.
func (f *forwarder) open(ctx context.Context, client net.Conn) (net.Conn, error) {
	first := make([]byte, 4<<10)
	n, err := client.Read(first)
	if err != nil {
		return nil, err
	}
	select {
	case f.opening <- struct{}{}:
		defer func() { <-f.opening }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	node, err := f.dial(ctx)
	if err != nil {
		return nil, err
	}
	if _, err := node.Write(first[:n]); err != nil {
		return nil, errors.Join(err, node.Close())
	}
	return node, nil
}
