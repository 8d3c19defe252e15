package memnet

import (
	"errors"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestDroppedStreamIsSilentUntilItsProbesGiveUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		near, far, a, _ := twoMachines(t, n)
		probes := net.KeepAliveConfig{Enable: true, Idle: 3 * time.Second, Interval: time.Second, Count: 2}
		if err := near.(*conn).SetKeepAliveConfig(probes); err != nil {
			t.Fatal(err)
		}
		n.DropStreams([]int{1}, []int{0})
		begun := time.Now()
		for _, c := range []net.Conn{near, far} {
			if _, err := c.Write(make([]byte, 2*window)); err != nil {
				t.Fatal(err)
			}
		}
		_, err := near.Read(make([]byte, 1))
		if !errors.Is(err, syscall.ETIMEDOUT) || time.Since(begun) != 5*time.Second {
			t.Errorf("the end with probes: %v after %v", err, time.Since(begun))
		}
		_ = near.Close()
		_ = far.SetDeadline(time.Now().Add(time.Hour))
		if _, err := far.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the end without probes: %v", err)
		}
		if _, err := a.DialContext(t.Context(), "tcp", "127.0.0.1:1"); err != nil {
			t.Errorf("a new stream: %v", err)
		}
	})
}
