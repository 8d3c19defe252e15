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

// limitRetransmission returns a connection that fails if its peer is silent while data waits to be acknowledged.
//
// TCP_USER_TIMEOUT would do that, but it also ends a connection whose peer answers and has no room for more data
// (tcp(7)). That is how a slow upload through a proxy looks.
func limitRetransmission(c socket) net.Conn { return &watchedConn{socket: c} }

// watchedConn asks the kernel for the connection's state once a second, from a write until all is acknowledged.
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

// cause returns the kernel's own error for a timeout, in place of the error of a connection that check has closed.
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
	case isSilent(info) && time.Since(c.since) >= maxSilence: // before that write, the peer had nothing to answer
		c.timedOut.Store(true)
		_ = c.SetLinger(0) // else the kernel might still deliver a request after its repeat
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

// isSilent reports whether the peer owes an answer, and has sent nothing for maxSilence. The probes of a full window
// grow further apart than that, so one of them may just be on its way.
func isSilent(info *unix.TCPInfo) bool {
	owesAnswer := info.Retransmits > 0 || info.Probes > 1
	silence := time.Duration(min(info.Last_ack_recv, info.Last_data_recv)) * time.Millisecond
	return owesAnswer && silence >= maxSilence
}
