//go:build unix

package worker

import (
	"errors"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/worker/link"
)

func TestCopiesRunOnlyWhileTheNodeIsFresh(t *testing.T) {
	b := newBed(t, family)
	l := b.started()
	pids := b.line()
	l.beat(false)
	become(t, pids, paused)
	l.beat(true)
	become(t, pids, running)
}

// A silent node in the same process keeps its link, however long that lasts.
func TestCopiesArePausedWithoutBeats(t *testing.T) {
	b := newBed(t, family, func(o *Options, _ *fakeNode) {
		o.times.pause, o.times.silent = 500*time.Millisecond, time.Millisecond
	})
	l := b.started()
	testproc.Poll(t, "a line", patience, 10*time.Millisecond, func() error {
		l.beat(true)
		if len(b.lines) == 0 {
			return errors.New("none yet")
		}
		return nil
	})
	pids := b.line()
	become(t, pids, paused)
	l.keepBeating()
	become(t, pids, running)
}

func TestCopiesEndWithTheirLink(t *testing.T) {
	b := newBed(t, family)
	first := b.started()
	pids := b.line()
	first.expect(link.OpBeat)
	_ = first.Close()
	second := b.node.link()
	assertAre(t, pids, dead)
	was, is := *first.hello.Settings, *second.hello.Settings
	if was != is || is.Supervisor == 0 || is.StartTimeoutMS != 60_000 {
		t.Errorf("hello %+v, then %+v", was, is)
	}
}

func TestASilentNodeLosesItsCopiesAlone(t *testing.T) {
	other := newFakeNode(t)
	b := newBed(t, `echo $BOTNODE_WORKER_URL; `+family, func(o *Options, n *fakeNode) {
		o.Nodes, o.times.silent = []Node{n.remote(), other.remote()}, usualTimes.silent
	})
	alive, silent := other.link(), b.node.link()
	alive.keepBeating()
	alive.start(1)
	url, kept := b.line(), b.line()
	silent.start(1)
	_, lost := b.line(), b.line()
	silent.expect("")
	become(t, lost, dead)
	assertAre(t, kept, running)

	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	res, err := client.Get(url + "/api/v10/gateway")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = res.Body.Close() }()
	if body, _ := io.ReadAll(res.Body); string(body) != "node at "+other.addr || url == "http://"+other.addr {
		t.Errorf("%s leads to %q", url, body)
	}
	if usualTimes.silent >= 2*time.Second {
		t.Error("the manual promises two seconds")
	}
}

func TestLeave(t *testing.T) {
	b := newBed(t, family)
	l := b.started()
	pids := b.line()
	left := b.leaves()
	l.expect(link.OpLeave)
	b.Hurry()
	l.expect(link.OpLeave)
	assertAre(t, pids, running)
	l.send(link.Message{Op: link.OpStop, Copy: 1})
	l.expect(link.OpEnded)
	select {
	case <-left:
		t.Error("it has left before the node let it")
	default:
	}
	l.send(link.Message{Op: link.OpLeft})
	receive(t, "Leave", left)
	if asked := b.node.asked.Load(); asked != 1 {
		t.Errorf("%d links", asked)
	}
}

func TestLeaveIsBounded(t *testing.T) {
	b := newBed(t, family, func(o *Options, _ *fakeNode) {
		o.Settings = link.Settings{StartTimeoutMS: 50, DrainTimeoutMS: 50}
		o.times.grace, o.times.margin = time.Second, 0
	})
	l := b.started()
	pids := b.line()
	left := b.leaves()
	l.expect(link.OpLeave)
	l.expect(link.OpLeave)
	receive(t, "Leave", left)
	become(t, pids, dead)
}

// When all nodes stop at once, the last one has no majority to hand anything over with.
func TestLeaveDoesntWaitForANodeOutOfContact(t *testing.T) {
	b := newBed(t, family, func(o *Options, _ *fakeNode) { o.times.stale = time.Millisecond })
	l := b.started()
	pids := b.line()
	l.beat(false)
	receive(t, "Leave", b.leaves())
	assertAre(t, pids, dead)
}

func TestOnlyARefusalByAllNodesIsFinal(t *testing.T) {
	other := newFakeNode(t)
	other.refuse.Store(http.StatusServiceUnavailable)
	b := newBed(t, "", func(o *Options, n *fakeNode) {
		n.refuse.Store(http.StatusUnauthorized)
		o.Nodes = []Node{n.remote(), other.remote()}
	})
	testproc.Poll(t, "retries", patience, 10*time.Millisecond, func() error {
		if b.node.asked.Load() < 3 || other.asked.Load() < 3 {
			return errors.New("too few")
		}
		return nil
	})
	if len(b.Refused()) > 0 {
		t.Fatal("one node's refusal is final")
	}
	other.refuse.Store(http.StatusForbidden)
	if err := receive(t, "the refusal", b.Refused()); !errors.As(err, new(*link.RefusedError)) {
		t.Error(err)
	}
	receive(t, "Leave without a link", b.leaves())
}
