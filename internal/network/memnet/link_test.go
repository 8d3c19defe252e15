package memnet

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// twoMachines returns a stream from machine 0 to machine 1, and the hosts at its ends.
func twoMachines(t *testing.T, n *Net) (near, far net.Conn, a, b *Host) {
	t.Helper()
	a, b = n.HostOn(0), n.HostOn(1)
	t.Cleanup(a.Kill)
	t.Cleanup(b.Kill)
	ln, err := b.Listen("tcp", "127.0.0.1:1")
	if err != nil {
		t.Fatal(err)
	}
	if near, err = a.DialContext(t.Context(), "tcp", "127.0.0.1:1"); err != nil {
		t.Fatal(err)
	}
	if far, err = ln.Accept(); err != nil {
		t.Fatal(err)
	}
	return near, far, a, b
}

func TestFaultsDecideWhenAStreamArrives(t *testing.T) {
	for name, tt := range map[string]struct {
		link Link
		size int
		want time.Duration
	}{
		"no fault":   {Link{}, 1 << 20, 0},
		"delay":      {Link{Delay: 30 * time.Millisecond}, 10, 30 * time.Millisecond},
		"thin line":  {Link{Rate: 1 << 18}, 1 << 20, 4 * time.Second},
		"loss":       {Link{Loss: 1}, 10, retransmit},
		"healed cut": {Link{Cut: true}, 1 << 20, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := New()
				near, far, _, _ := twoMachines(t, n)
				defer time.AfterFunc(time.Minute, n.Break(Fault{From: []int{0}, To: []int{1}, Link: tt.link})).Stop()
				begun := time.Now()
				_, _ = far.Write([]byte{1})
				if _, err := near.Read(make([]byte, 1)); err != nil || time.Since(begun) != 0 {
					t.Errorf("the other direction: %v after %v", err, time.Since(begun))
				}
				go func() { _, _ = near.Write(make([]byte, tt.size)) }()
				if _, err := io.ReadFull(far, make([]byte, tt.size)); err != nil || time.Since(begun) != tt.want {
					t.Errorf("%v after %v, want %v", err, time.Since(begun), tt.want)
				}
			})
		})
	}
}

// TestPartitionHidesADeath: a refused dial proves a death, so none may get through a cut.
func TestPartitionHidesADeath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		near, _, a, b := twoMachines(t, n)
		heal := n.Partition([]int{0}, []int{1})
		b.Kill()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := a.DialContext(ctx, "tcp", "127.0.0.1:1"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("dial: %v", err)
		}
		if _, err := near.Write([]byte{1}); err != nil {
			t.Errorf("write: %v", err)
		}
		_ = near.SetReadDeadline(time.Now().Add(time.Minute))
		if _, err := near.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("read: %v", err)
		}
		_ = near.SetReadDeadline(time.Time{})
		time.AfterFunc(time.Second, heal)
		if _, err := near.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("read after the cut: %v", err)
		}
		if _, err := a.DialContext(t.Context(), "tcp", "127.0.0.1:1"); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("dial after the cut: %v", err)
		}
	})
}

func TestCutLosesDatagrams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		_, _, a, b := twoMachines(t, n)
		from, errA := a.ListenPacket("udp", "127.0.0.1:2")
		to, errB := b.ListenPacket("udp", "127.0.0.1:3")
		if errA != nil || errB != nil {
			t.Fatal(errA, errB)
		}
		heal := n.Partition([]int{0}, []int{1})
		_, _ = from.WriteTo([]byte("a"), to.LocalAddr())
		heal()
		n.Break(Fault{From: []int{0}, To: []int{1}, Link: Link{Delay: time.Second}})
		_, _ = from.WriteTo([]byte("b"), to.LocalAddr())
		begun, got := time.Now(), make([]byte, 1)
		if _, _, err := to.ReadFrom(got); err != nil || string(got) != "b" || time.Since(begun) != time.Second {
			t.Errorf("%q after %v: %v", got, time.Since(begun), err)
		}
	})
}

func TestLinkOfTwoFaults(t *testing.T) {
	got := Link{Delay: time.Second, Loss: 0.5, Rate: 100}.and(Link{Cut: true, Jitter: time.Second, Loss: 0.5, Rate: 10})
	if want := (Link{Cut: true, Delay: time.Second, Jitter: time.Second, Loss: 0.75, Rate: 10}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}
