package sockowner

import (
	"context"
	"errors"
	"net"
	"os"
	"runtime"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

const otherUID = 54321

// as makes sockets for an account: a socket belongs to the file system's uid of the thread that has made it.
func as(t *testing.T, uid int, open func() error) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("another account's sockets need root")
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err := unix.Setfsuid(uid)
	if err = errors.Join(err, open(), unix.Setfsuid(0)); err != nil {
		t.Fatal(err)
	}
}

func bindToLoopback(_, _ string, socket syscall.RawConn) (err error) {
	_ = socket.Control(func(fd uintptr) { err = unix.BindToDevice(int(fd), "lo") })
	return err
}

func TestEachEndLearnsTheOthersAccount(t *testing.T) {
	for name, tt := range map[string]struct {
		listen, dial string
		control      func(string, string, syscall.RawConn) error
	}{
		"IPv4":              {"127.0.0.1", "127.0.0.1", nil},
		"IPv6":              {"::1", "::1", nil},
		"another address":   {"127.0.0.9", "127.0.0.9", nil},
		"bound to a device": {"127.0.0.1", "127.0.0.1", bindToLoopback},
	} {
		for _, uid := range []int{0, otherUID} {
			t.Run(name, func(t *testing.T) {
				var ln net.Listener
				var dialled net.Conn
				as(t, uid, func() (err error) {
					config := net.ListenConfig{Control: tt.control}
					if ln, err = config.Listen(context.Background(), "tcp", net.JoinHostPort(tt.listen, "0")); err != nil {
						return err
					}
					_, port, _ := net.SplitHostPort(ln.Addr().String())
					dialled, err = (&net.Dialer{Control: tt.control}).Dial("tcp", net.JoinHostPort(tt.dial, port))
					return err
				})
				defer ln.Close()
				defer dialled.Close()
				judge := func(what string, err error) {
					other, isOther := errors.AsType[*OtherError](err)
					if uid == 0 && err != nil || uid != 0 && (!isOther || other.Account != "54321") {
						t.Errorf("%s of the uid %d: %v", what, uid, err)
					}
				}
				judge("a listener", CheckListener(dialled))
				var accepted net.Conn
				as(t, uid, func() (err error) {
					accepted, err = ln.Accept()
					return err
				})
				defer accepted.Close()
				judge("a caller", CheckCaller(accepted))
				_ = ln.Close()
				judge("a listener that has closed", CheckListener(dialled))
			})
		}
	}
}

// The request of such a caller can still be read.
func TestCallerThatHasHungUpIsNobody(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	for name, linger := range map[string]int{"closed": -1, "reset": 0} {
		var dialled *net.TCPConn
		as(t, otherUID, func() (err error) {
			dialled, err = net.DialTCP("tcp", nil, ln.Addr().(*net.TCPAddr))
			return err
		})
		accepted, err := ln.Accept()
		if err = errors.Join(err, dialled.SetLinger(linger), dialled.Close()); err != nil {
			t.Fatal(err)
		}
		if err := CheckCaller(accepted); !errors.Is(err, errNoSocket) {
			t.Errorf("%s: %v", name, err)
		}
		_ = accepted.Close()
	}
}

func BenchmarkCheckListener(b *testing.B) {
	ln, _ := net.Listen("tcp", "127.0.0.1:0")
	defer ln.Close()
	c, _ := net.Dial("tcp", ln.Addr().String())
	defer c.Close()
	for b.Loop() {
		if err := CheckListener(c); err != nil {
			b.Fatal(err)
		}
	}
}
