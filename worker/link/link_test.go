package link

import (
	"bufio"
	"encoding/json"
	"errors"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestExitedWithZero(t *testing.T) {
	for line, want := range map[string]bool{
		`{"exit_code":0,"why":"any words"}`:       true,
		`{"exit_code":1,"why":"exit status 0"}`:   false,
		`{"exit_code":-1,"why":"signal: killed"}`: false,
		`{"why":"can't start: no such file"}`:     false,
	} {
		var m Message
		if err := json.Unmarshal([]byte(line), &m); err != nil {
			t.Fatal(err)
		}
		if got := m.ExitedWithZero(); got != want {
			t.Errorf("%s: %t", line, got)
		}
	}
}

func TestLineIsBounded(t *testing.T) {
	for size, want := range map[int]error{1<<20 - 1: nil, 1 << 20: bufio.ErrTooLong} {
		conn, _ := net.Pipe()
		line := strings.Repeat(" ", size-2) + "{}\n"
		if _, err := newConn(conn, strings.NewReader(line)).Receive(0); !errors.Is(err, want) {
			t.Errorf("a line of %d bytes: %v, want %v", size, err, want)
		}
	}
}

func TestWriteTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, _ := net.Pipe()
		began := time.Now()
		err := newConn(conn, conn).Send(Message{Op: OpBeat})
		if took := time.Since(began); !errors.Is(err, os.ErrDeadlineExceeded) || took != 10*time.Second {
			t.Errorf("%v after %v", err, took)
		}
	})
}
