package worker

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/worker/link"
)

// outputNode takes the messages of a relay.
type outputNode struct {
	host *memnet.Host
	addr string

	mu           sync.Mutex // guards what follows
	hangs, away  bool
	kept, missed int
	cost         int
	last         string
}

func newOutputNode(t *testing.T) *outputNode {
	n := &outputNode{host: memnet.New().Host()}
	ln, err := n.host.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	n.addr = ln.Addr().String()
	go func() { _ = http.Serve(ln, n) }()
	t.Cleanup(n.host.Kill)
	return n
}

func (n *outputNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	conn, err := link.Accept(w, r)
	for err == nil {
		var m link.Message
		if m, err = conn.Receive(0); err == nil && n.take(&m) {
			err = conn.Send(link.Message{Op: link.OpOutput})
		}
	}
}

func (n *outputNode) take(m *link.Message) (answers bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.missed += m.Dropped
	n.kept += len(m.Lines)
	for _, l := range m.Lines {
		n.cost += botlog.Cost(l.Text)
		n.last = l.Text
	}
	return !n.hangs
}

func (n *outputNode) open(ctx context.Context) (_ *link.Conn, err error) {
	n.mu.Lock()
	away := n.away
	n.away = false
	n.mu.Unlock()
	if away {
		return nil, errors.New("connection refused")
	}
	var raw net.Conn
	if raw, err = n.host.DialContext(ctx, "tcp", n.addr); err != nil {
		return nil, err
	}
	return link.Open(raw, n.addr, link.PathOutput, "key")
}

func TestRelayThinsAFloodAndKeepsItsEnd(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newOutputNode(t)
		add, finish := startRelay(t.Context(), n.open)
		const rounds, perRound = 100, 50 // 5 MB a second
		text := strings.Repeat("x", 10_000)
		for range rounds {
			for range perRound {
				add(Line{Text: text})
			}
			time.Sleep(100 * time.Millisecond)
		}
		add(Line{Text: "the cause of the crash"})
		finish()
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.kept+n.missed != rounds*perRound+1 || n.last != "the cause of the crash" {
			t.Errorf("kept %d lines, and counted %d as dropped; the last is %.20q", n.kept, n.missed, n.last)
		}
		if most := relayBurst + 11*relayRate + relayBacklog; n.cost > most || n.cost < relayBurst {
			t.Errorf("the node got %d bytes, want at most %d", n.cost, most)
		}
	})
}

func TestRelayCountsWhatItCouldNotSend(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newOutputNode(t)
		n.away = true
		add, finish := startRelay(t.Context(), n.open)
		for i := range 3 {
			add(Line{Text: fmt.Sprint(i)})
			time.Sleep(time.Second)
		}
		finish()
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.kept != 2 || n.missed != 1 {
			t.Errorf("kept %d lines, and counted %d as dropped", n.kept, n.missed)
		}
	})
}

func TestRelayGivesUpOnANodeThatHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newOutputNode(t)
		n.hangs = true
		add, finish := startRelay(t.Context(), n.open)
		began := time.Now()
		add(Line{Text: "a line"})
		finish()
		if took := time.Since(began); took != relayFinish {
			t.Errorf("took %v", took)
		}
	})
}
