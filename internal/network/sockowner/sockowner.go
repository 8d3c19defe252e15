// Package sockowner tells which account of this machine has the other end of a TCP connection. Every account can reach
// a port on loopback, and can listen on one that is free, so the address alone proves nothing.
//
// Only Linux tells that. Elsewhere, and for a connection that isn't the kernel's, every check passes.
package sockowner

import (
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"os"
	"os/user"
	"strconv"
	"sync"
	"syscall"
)

// errNoSocket means that no process of this machine has such a socket open.
var errNoSocket = errors.New("no account of this machine has the other end of the connection open")

// OtherError names an account that is neither this process's nor root.
type OtherError struct {
	Account string // its name, or its number if it has none
}

// Error implements error.
func (e *OtherError) Error() string {
	return "the other end of the connection belongs to the account " + e.Account
}

// IsAvailable reports whether the checks work here. The kernels of some sandboxes lack Linux's sock_diag. A server
// calls it at its start, since the answer is kept, and a later call might fail for a lack of file descriptors.
var IsAvailable = sync.OnceValue(func() bool {
	ln, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return false
	}
	defer func() { _ = ln.Close() }()
	_, err = ownerOf(addressOf(ln.Addr()), netip.AddrPort{})
	return err == nil
})

// CheckCaller returns an error unless an accepted connection comes from this process's account or from root.
func CheckCaller(c net.Conn) error {
	if !canCheck(c) {
		return nil
	}
	return check(addressOf(c.RemoteAddr()), addressOf(c.LocalAddr()))
}

// CheckListener returns an *OtherError if a dialled connection has reached an account other than this process's and
// root. It asks about the listener, because a socket that isn't accepted yet has no owner.
func CheckListener(c net.Conn) error {
	if !canCheck(c) || !addressOf(c.RemoteAddr()).Addr().IsLoopback() {
		return nil
	}
	err := check(addressOf(c.RemoteAddr()), netip.AddrPort{})
	if errors.Is(err, errNoSocket) {
		// Either the listener has closed since, or the port is forwarded, which only root can arrange.
		err = check(addressOf(c.RemoteAddr()), addressOf(c.LocalAddr()))
	}
	if errors.Is(err, errNoSocket) {
		return nil
	}
	return err
}

func canCheck(c net.Conn) bool {
	if secure, isTLS := c.(*tls.Conn); isTLS {
		c = secure.NetConn()
	}
	_, isOfKernel := c.(syscall.Conn)
	return isOfKernel && IsAvailable()
}

func check(socket, peer netip.AddrPort) error {
	uid, err := ownerOf(socket, peer)
	if err != nil {
		return err
	}
	if uid == 0 || uid == os.Geteuid() {
		return nil
	}
	other := &OtherError{Account: strconv.Itoa(uid)}
	if account, err := user.LookupId(other.Account); err == nil {
		other.Account = account.Username
	}
	return other
}

func addressOf(addr net.Addr) netip.AddrPort {
	tcp, _ := addr.(*net.TCPAddr)
	address := tcp.AddrPort()
	return netip.AddrPortFrom(address.Addr().Unmap(), address.Port())
}
