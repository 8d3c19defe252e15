package rawio

import "net"

// WrapListener returns a listener whose connections have been through Wrap.
func WrapListener(ln net.Listener) net.Listener {
	if ln == nil {
		return nil
	}
	return listener{ln}
}

type listener struct{ net.Listener }

// Accept implements net.Listener.
func (l listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return Wrap(c), err
}
