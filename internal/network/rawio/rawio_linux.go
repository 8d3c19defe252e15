//go:build !race

package rawio

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"unsafe"
)

// Wrap returns c with cheaper reads and writes if it is a TCP connection, and else c.
func Wrap(c net.Conn) net.Conn {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return c
	}
	w := &conn{TCPConn: tcp, raw: raw}
	w.try = w.tryRead
	w.out.try = w.out.tryWrite
	return w
}

type conn struct {
	*net.TCPConn
	raw syscall.RawConn
	try func(fd uintptr) bool // tryRead, allocated once
	out writer

	mu    sync.Mutex // held during Read; guards what follows
	into  []byte
	n     uintptr
	errno syscall.Errno
}

// Read implements net.Conn.
func (c *conn) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.into = p
	err := c.raw.Read(c.try)
	c.into = nil
	switch {
	case err != nil:
		err = errors.Unwrap(err) // it is an OpError of "raw-read"
	case c.errno != 0:
		err = os.NewSyscallError("read", c.errno)
	case c.n == 0:
		return 0, io.EOF
	default:
		return int(c.n), nil
	}
	return 0, &net.OpError{Op: "read", Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}

func (c *conn) tryRead(fd uintptr) (done bool) {
	for {
		p := unsafe.Pointer(&c.into[0])
		c.n, _, c.errno = syscall.RawSyscall(syscall.SYS_READ, fd, uintptr(p), uintptr(len(c.into)))
		if c.errno != syscall.EINTR {
			return c.errno != syscall.EAGAIN
		}
	}
}

// maxRawWrite bounds a write of which the scheduler isn't told, in bytes. A longer one would keep a processor from
// other goroutines.
const maxRawWrite = 32 << 10

// writer is the state of a connection's Write.
type writer struct {
	try func(fd uintptr) bool // tryWrite, allocated once

	mu    sync.Mutex // held during Write; guards what follows
	left  []byte
	errno syscall.Errno
}

// Write implements net.Conn. What the socket doesn't take at once goes through an ordinary write.
func (c *conn) Write(p []byte) (int, error) {
	w := &c.out
	w.mu.Lock()
	defer w.mu.Unlock()
	written := 0
	if len(p) > 0 && len(p) <= maxRawWrite {
		w.left = p
		w.errno = 0
		_ = c.raw.Write(w.try) // the ordinary write fails likewise
		written = len(p) - len(w.left)
		w.left = nil
		if written == len(p) {
			return written, nil
		}
		if w.errno != 0 && w.errno != syscall.EAGAIN && w.errno != syscall.EINTR {
			err := os.NewSyscallError("write", w.errno)
			return 0, &net.OpError{Op: "write", Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
		}
	}
	n, err := c.TCPConn.Write(p[written:])
	return written + n, err
}

func (w *writer) tryWrite(fd uintptr) (done bool) {
	n, _, errno := syscall.RawSyscall(syscall.SYS_WRITE, fd, uintptr(unsafe.Pointer(&w.left[0])), uintptr(len(w.left)))
	if w.errno = errno; errno == 0 {
		w.left = w.left[n:]
	}
	return true
}
