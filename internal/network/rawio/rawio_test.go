package rawio

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"testing"
	"time"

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

func TestAWriteArrivesWholeThroughAFullSocket(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer ln.Close()
	from, err := net.Dial("tcp", ln.Addr().String())
	must(t, err)
	must(t, from.(*net.TCPConn).SetWriteBuffer(1))
	to, err := WrapListener(ln).Accept()
	must(t, err)
	defer to.Close()
	want := make([]byte, 1<<20)
	_, _ = rand.Read(want)
	go func() {
		defer from.Close()
		wrapped := Wrap(from)
		for piece := range slices.Chunk(want, 30_000) {
			if n, err := wrapped.Write(piece); n != len(piece) || err != nil {
				t.Errorf("wrote %d of %d bytes: %v", n, len(piece), err)
			}
		}
	}()
	if got, err := io.ReadAll(to); err != nil || !bytes.Equal(got, want) {
		t.Errorf("read %d other bytes: %v", len(got), err)
	}
}

func TestDatagramsKeepTheirAddresses(t *testing.T) {
	var both [2]net.PacketConn
	for i := range both {
		c, err := net.ListenPacket("udp", "127.0.0.1:0")
		must(t, err)
		both[i] = WrapPacketConn(c)
		defer c.Close()
	}
	buffer := make([]byte, 100)
	_, err := both[0].WriteTo([]byte("hello"), both[1].LocalAddr())
	must(t, err)
	n, from, err := both[1].ReadFrom(buffer)
	if err != nil || string(buffer[:n]) != "hello" || from.String() != both[0].LocalAddr().String() {
		t.Errorf("%q from %v: %v", buffer[:n], from, err)
	}
	if _, err := both[0].WriteTo(make([]byte, 1<<17), both[1].LocalAddr()); err == nil {
		t.Error("a datagram that is too long was sent")
	}
	must(t, both[1].SetReadDeadline(time.Now()))
	if _, _, err := both[1].ReadFrom(buffer); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("after the deadline: %v", err)
	}
	must(t, both[1].Close())
	if _, _, err := both[1].ReadFrom(buffer); !errors.Is(err, net.ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
