package outbound

import (
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// maxUnacknowledged is how long data may wait for a silent peer. It is longer than maxSilence because the kernel
// doubles the pause between retransmissions: after an outage of 4 s, the next one may be sent only at 8 s.
const maxUnacknowledged = 9 * time.Second

// limitRetransmission returns a connection that fails if its peer is silent while data waits to be acknowledged.
//
// The socket option TCP_USER_TIMEOUT would do the same, but it also ends a connection whose peer answers and only has
// no room for more data (tcp(7)). A slow upload through a proxy looks like that.
func limitRetransmission(c socket) net.Conn { return &watchedConn{socket: c} }

// watchedConn closes its connection when the peer has gone silent. After a write, it asks the kernel for the
// connection's state once a second, until all data is acknowledged.
type watchedConn struct {
	socket
	timedOut atomic.Bool

	mu      sync.Mutex  // guards what follows
	writing int         // calls of Write in progress
	timer   *time.Timer // of the next check; nil if none is due
	since   time.Time   // of the write that has started the timer
}

// Read implements net.Conn.
func (c *watchedConn) Read(p []byte) (int, error) {
	n, err := c.socket.Read(p)
	return n, c.cause("read", err)
}

// Write implements net.Conn.
func (c *watchedConn) Write(p []byte) (int, error) {
	c.countWrite(1)
	defer c.countWrite(-1)
	n, err := c.socket.Write(p)
	return n, c.cause("write", err)
}

func (c *watchedConn) countWrite(change int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writing += change
	if c.timer == nil {
		c.since = time.Now()
		c.timer = time.AfterFunc(probeEvery, c.check)
	}
}

// cause returns err, unless check has closed the connection because of a silent peer. It then returns the timeout error
// that the kernel would have returned.
func (c *watchedConn) cause(op string, err error) error {
	if err == nil || !c.timedOut.Load() {
		return err
	}
	return &net.OpError{
		Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: os.NewSyscallError(op, syscall.ETIMEDOUT),
	}
}

func (c *watchedConn) check() {
	c.mu.Lock()
	defer c.mu.Unlock()
	info := c.info()
	switch {
	case info == nil:
		c.timer = nil
	case isSilent(info) && time.Since(c.since) >= maxUnacknowledged: // silence before the write doesn't count
		c.timedOut.Store(true)
		_ = c.SetLinger(0) // or the kernel might deliver a request after the caller has repeated it
		_ = c.Close()
	case c.writing > 0 || info.Unacked > 0 || info.Notsent_bytes > 0:
		c.timer.Reset(probeEvery)
	default:
		c.timer = nil
	}
}

// info returns the kernel's state of the connection, or nil if it is closed.
func (c *watchedConn) info() (info *unix.TCPInfo) {
	raw, err := c.SyscallConn()
	if err != nil {
		return nil
	}
	_ = raw.Control(func(fd uintptr) { // it fails only for a closed connection
		info, err = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	})
	if err != nil {
		return nil
	}
	return info
}

// isSilent reports whether the peer owes an answer, and has sent nothing for maxUnacknowledged. A single unanswered
// probe of a full window doesn't count: such probes get further apart than that, so its answer may still be on its way.
func isSilent(info *unix.TCPInfo) bool {
	owesAnswer := info.Retransmits > 0 || info.Probes > 1
	silence := time.Duration(min(info.Last_ack_recv, info.Last_data_recv)) * time.Millisecond
	return owesAnswer && silence >= maxUnacknowledged
}
