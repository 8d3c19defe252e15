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

// Wrap returns c with cheaper reads if it is a TCP connection, and else c.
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
	return w
}

type conn struct {
	*net.TCPConn
	raw syscall.RawConn
	try func(fd uintptr) bool // tryRead, allocated once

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
