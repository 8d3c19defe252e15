package ssh

import (
	"context"
	"net"
	"slices"
)

// impatient gives up on a host after ten seconds of silence, while a request still has time to try another host.
var impatient = []string{"-o", "ServerAliveInterval=2"}

// Dial returns a connection to an address as a host sees it, such as a port on the host's loopback. It opens no port
// on this machine. The connection lasts until it is closed or ctx ends.
//
// ssh doesn't report that it has connected, so Dial doesn't wait for that. If ssh fails, Read and Write return why.
// Dial doesn't wait for a firewall's limit either: that failure is a *LimitError.
func Dial(ctx context.Context, h Host, address string) net.Conn {
	ctx, kill := context.WithCancel(ctx)
	near, far := net.Pipe()
	c := &conn{Conn: near, kill: kill, ended: make(chan struct{})}
	p := process{
		host:    h,
		options: slices.Concat(impatient, []string{"-W", address}),
		stdin:   far,
		stdout:  far,
		group:   ownGroup(),

		isImpatient: true,
	}
	// Closing the pipe ends both directions of copying, also one that waits for this connection's reader.
	context.AfterFunc(ctx, func() { _ = far.Close() })
	go func() {
		defer kill()
		defer close(c.ended)
		if err := p.run(ctx); ctx.Err() == nil {
			c.failure = err
		}
	}()
	return c
}

// conn is a connection through the standard input and output of an ssh process.
type conn struct {
	net.Conn
	kill    context.CancelFunc
	ended   chan struct{} // closed when ssh has ended, and failure is set
	failure error
}

// Read implements net.Conn.
func (c *conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	return n, c.cause(err)
}

// Write implements net.Conn.
func (c *conn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	return n, c.cause(err)
}

// cause returns ssh's failure in place of the error that the failure has caused.
func (c *conn) cause(err error) error {
	select {
	case <-c.ended:
		if err != nil && c.failure != nil {
			return c.failure
		}
	default: // ssh still runs
	}
	return err
}

// Close ends ssh, and waits for its end.
func (c *conn) Close() error {
	c.kill()
	<-c.ended
	return c.Conn.Close()
}
