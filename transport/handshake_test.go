package transport

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"
)

func cluster(id string) func(*Options) {
	return func(o *Options) { o.ClusterID = func() string { return id } }
}

func TestClustersKeepApart(t *testing.T) {
	simulate(t, func(t *testing.T, n *network) {
		for _, tt := range []struct {
			mine, theirs string
			rpc, raft    error
		}{
			{"c1", "c1", nil, nil},
			{"", "", nil, nil},
			{"", "c1", nil, ErrWrongCluster},
			{"c1", "", nil, ErrWrongCluster},
			{"c1", "c2", ErrWrongCluster, ErrWrongCluster},
		} {
			a, b := n.node("a", cluster(tt.mine)), n.node("b", cluster(tt.theirs))
			b.RaftLayer()
			_, err := a.Probe(testContext(t), b.Addr())
			if !errors.Is(err, tt.rpc) {
				t.Errorf("%q to %q: rpc: %v", tt.mine, tt.theirs, err)
			}
			c, err := a.RaftLayer().Dial(b.Addr(), 10*time.Second)
			if !errors.Is(err, tt.raft) {
				t.Errorf("%q to %q: raft: %v", tt.mine, tt.theirs, err)
			}
			if err == nil {
				_ = c.Close()
			}
		}
	})
}

func TestDuplicateIDs(t *testing.T) {
	simulate(t, func(t *testing.T, n *network) {
		a, b := n.node("a", nil), n.node("b", nil)
		twin := n.node("a", incarnation(2))
		ctx := testContext(t)
		_, err := twin.Probe(ctx, a.Addr())
		if !errors.Is(err, ErrDuplicateID) || !strings.Contains(err.Error(), "--id") {
			t.Errorf("a second a calls the first: %v", err)
		}
		b.Handle(mEcho, echo)
		if _, err := a.Call(ctx, b.Addr(), mEcho, nil); err != nil {
			t.Fatal(err)
		}
		// b is connected to a: it asks a, who lives, before it believes the twin.
		_, err = twin.Call(ctx, b.Addr(), mEcho, nil)
		if !errors.Is(err, ErrDuplicateID) || !strings.Contains(err.Error(), a.Addr()) {
			t.Errorf("a second a calls b: %v", err)
		}
		must(t, a.Close())
		if _, err := twin.Call(ctx, b.Addr(), mEcho, nil); err != nil {
			t.Errorf("the only a that is left calls b: %v", err)
		}
		older := n.node("a", nil)
		if _, err := older.Call(ctx, b.Addr(), mEcho, nil); !errors.Is(err, ErrStaleIncarnation) {
			t.Errorf("an older incarnation calls b: %v", err)
		}
	})
}

func TestVersionsRefuseEachOther(t *testing.T) {
	simulate(t, func(t *testing.T, n *network) {
		a := n.node("a", nil)
		c := n.dial(a.Addr())
		hello := header{version: protocolVersion + 1, kind: kindRPC, id: "future"}
		if _, err := c.Write(hello.append(nil)); err != nil {
			t.Fatal(err)
		}
		h, err := readHeader(c)
		if err != nil || h.kind != answerVersion || !strings.Contains(h.note, "upgrade") {
			t.Errorf("got %+v, %v", h, err)
		}
		answer := header{version: protocolVersion + 1, kind: answerVersion}
		if _, err := a.Probe(testContext(t), n.answering(answer.append(nil))); !errors.Is(err, ErrWrongVersion) {
			t.Errorf("dialling a future node: %v", err)
		}
	})
}

func TestStrangersAreNamed(t *testing.T) {
	simulate(t, func(t *testing.T, n *network) {
		a := n.node("a", nil)
		for name, says := range map[string]string{
			"http": "HTTP/1.1 400 Bad Request\r\n\r\n", "tls": "\x15\x03\x01\x00\x02\x02\x46\x00\x00",
		} {
			if _, err := a.Probe(testContext(t), n.answering([]byte(says))); !errors.Is(err, ErrNotPeer) {
				t.Errorf("%s: %v", name, err)
			}
		}
		reflected := header{version: protocolVersion, kind: kindRPC, id: "a", incarnation: 1}
		if _, err := a.Probe(testContext(t), n.answering(reflected.append(nil))); !errors.Is(err, ErrNotPeer) {
			t.Errorf("a hello for an answer: %v", err)
		}
	})
}

// answering listens for one connection and answers it with b.
func (n *network) answering(b []byte) string {
	l := n.listener()
	go func() {
		c, err := l.Accept()
		if err != nil {
			return
		}
		defer c.Close()
		_, _ = c.Read(make([]byte, 1024))
		_, _ = c.Write(b)
	}()
	return l.Addr().String()
}

func TestSilentStrangerDoesNotBlockOthers(t *testing.T) {
	simulate(t, func(t *testing.T, n *network) {
		a, b := n.node("a", nil), n.node("b", nil)
		n.dial(b.Addr())
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if _, err := a.Probe(ctx, b.Addr()); err != nil {
			t.Error(err)
		}
	})
}
