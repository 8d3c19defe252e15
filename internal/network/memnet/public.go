package memnet

import "net"

// PublicIP returns the address that a machine has for a listener of Public.
func PublicIP(machine int) net.IP { return net.IPv4(127, 0, 1, byte(machine)) }

// Public wraps a listener of this package so that it can tell machines apart, as a server on the internet can. For
// other listeners, all connections come from the address that was dialled.
func Public(ln net.Listener) net.Listener { return publicListener{ln} }

type publicListener struct{ net.Listener }

// Accept implements net.Listener.
func (l publicListener) Accept() (net.Conn, error) {
	accepted, err := l.Listener.Accept()
	if c, ok := accepted.(*conn); ok {
		return publicConn{c}, err
	}
	return accepted, err
}

type publicConn struct{ *conn }

// RemoteAddr implements net.Conn.
func (c publicConn) RemoteAddr() net.Addr {
	return &net.TCPAddr{IP: PublicIP(c.peerMachine), Port: int(c.remote.Port())}
}
