package rawio

import (
	"net"
	"testing"

	"golang.org/x/net/nettest"
)

func TestBehavesLikeAConn(t *testing.T) {
	nettest.TestConn(t, func() (a, b net.Conn, stop func(), err error) {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, nil, nil, err
		}
		defer func() { _ = ln.Close() }()
		if a, err = net.Dial("tcp", ln.Addr().String()); err == nil {
			b, err = ln.Accept()
		}
		return Wrap(a), Wrap(b), func() { _, _ = a.Close(), b.Close() }, err
	})
}
