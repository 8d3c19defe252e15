package node

import (
	"net"
	"os"
	"strings"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/leak"
)

func TestMain(m *testing.M) { os.Exit(leak.Check(m.Run())) }

// TestNewOnATakenPort fails after some things have been acquired: they are
// released, and the error names the flag.
func TestNewOnATakenPort(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	o := Options{ID: "joe", DataDir: t.TempDir(), ClusterAddr: l.Addr().String()}
	if n, err := New(o); n != nil || err == nil || !strings.Contains(err.Error(), "--cluster-addr") {
		t.Errorf("%v, %v", n, err)
	}
	o.ClusterAddr = "127.0.0.1:0" // the directory's lock is free again
	n, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	if err := n.Kill(); err != nil {
		t.Error(err)
	}
}

// TestNamesOfBotsAreBounded: a name that nobody can read is a mistake, and said briefly.
func TestNamesOfBotsAreBounded(t *testing.T) {
	t.Parallel()
	for n, good := range map[int]bool{1: true, fsm.MaxBotName: true, fsm.MaxBotName + 1: false, 10_000: false} {
		o := Options{ID: "joe", DataDir: "x", Bots: []*Bot{{Name: strings.Repeat("b", n)}}}
		if err := o.validate(); good != (err == nil) || err != nil && len(err.Error()) > 200 {
			t.Errorf("%d bytes: %v", n, err)
		}
	}
}
