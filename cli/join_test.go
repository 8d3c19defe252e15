package cli

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/errs"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

// simulated starts a Discord that lives as long as the test, and returns the address of its API.
func simulated(t *testing.T) string {
	t.Helper()
	s := sim.New(sim.Options{Latency: -1, Token: secret, MaxConcurrency: 2})
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s.APIURL()
}

func (p *startedNode) stop() {
	p.signals <- syscall.SIGTERM
	p.exitCode()
}

// TestJoinWaitsForBothNodes runs the command first, then starts the node that joins, then its peer.
func TestJoinWaitsForBothNodes(t *testing.T) {
	api, http, peer := simulated(t), testproc.FreeAddr(t), testproc.FreeAddr(t)
	var said output
	code := make(chan int, 1)
	go func() {
		args := []string{"join", "--wait", "1m", "--http", "http://" + http, peer}
		code <- Run(t.Context(), Options{Args: args, Stdout: &said, Stderr: &said, LookupEnv: env(nil)})
	}()
	testproc.Poll(t, "the command waits", 20*time.Second, 5*time.Millisecond, func() error {
		if !strings.Contains(said.String(), "waiting") {
			return errs.ErrNotReady
		}
		return nil
	})
	mike := startNode(t, api, "mike", t.TempDir(), "--http-addr", http)
	defer mike.stop()
	begun := time.Now()
	if code, out := mike.run("join", "--wait", "500ms", peer); code != errs.ExitUnknown ||
		time.Since(begun) < 500*time.Millisecond {
		t.Errorf("without the peer: exit code %d after %v: %s", code, time.Since(begun), out)
	}
	joe := startNode(t, api, "joe", t.TempDir(), "--cluster-addr", peer)
	defer joe.stop()
	if c := <-code; c != 0 || !strings.Contains(said.String(), "joined in") {
		t.Fatalf("exit code %d: %s", c, &said)
	}
	for _, p := range []*startedNode{mike, joe} {
		if out := p.must("join", peer); !strings.Contains(out, "already") {
			t.Errorf("a second time: %s", out)
		}
	}
}
