//go:build unix

package worker

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"reflect"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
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
	wait.Until(t, "a line", func() bool {
		l.beat(true)
		return len(b.lines) > 0
	})
	pids := b.line()
	become(t, pids, paused)
	l.keepBeating()
	become(t, pids, running)
}

func TestCopiesOfTheOnlyVoterRunWithoutBeats(t *testing.T) {
	b := newBed(t, family, func(o *Options, _ *fakeNode) { o.times.pause = time.Nanosecond })
	l := b.started()
	l.send(link.Message{Op: link.OpBeat, Fresh: true, LeadsAlone: true})
	pids := b.line()
	for range 3 { // with each of its own beats, the supervisor decides anew
		l.expect(link.OpBeat)
	}
	assertAre(t, pids, running)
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
	if !reflect.DeepEqual(was, is) || is.Supervisor == 0 || is.StartTimeoutMS != 60_000 {
		t.Errorf("hello %+v, then %+v", was, is)
	}
}

func TestANodeLosesItsCopiesAlone(t *testing.T) {
	other := newFakeNode(t)
	b := newBed(t, `echo $BOTNODE_WORKER_URL; `+family, func(o *Options, n *fakeNode) {
		o.Nodes = []Node{n.remote(), other.remote()}
	})
	other.link().start(1)
	url, kept := b.line(), b.line()
	gone := b.started()
	_, lost := b.line(), b.line()
	_ = gone.Close()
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
}

// The link to another process lasts while beats come, and ends within the two seconds that the manual promises.
func TestASilentNodeLosesItsLink(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		host, n := memnet.New().Host(), &fakeNode{t: t, links: make(chan *fakeLink, 64)}
		n.addr = simtest.Serve(t, host, n)
		dial := func(ctx context.Context) (net.Conn, error) { return host.DialContext(ctx, "tcp", n.addr) }
		s, err := New(Options{Command: []string{"sh"}, Nodes: []Node{{Addr: n.addr, Dial: dial}}, Key: supervisorKey})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Close() })
		s.linked.Go(s.nodes[0].run) // not Start, whose forwarder would wait for the kernel
		l := n.link()
		for range 10 {
			time.Sleep(time.Second)
			l.beat(true)
		}
		begun := time.Now()
		l.expect("")
		if took := time.Since(begun); took != usualTimes.silent || took >= 2*time.Second {
			t.Errorf("it ends after %v", took)
		}
	})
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

// placeSpy is a keeper that tells of each place, and lets no copy start.
type placeSpy chan Place

func (s placeSpy) Open(_ context.Context, at *Place) (Run, error) {
	s <- *at
	return EmptyRun{}, errors.New("no start")
}

func TestSupervisorFollowsTheSettingsInForce(t *testing.T) {
	places := make(placeSpy, 1)
	b := newBed(t, family, func(o *Options, _ *fakeNode) {
		o.Settings = link.Settings{StartTimeoutMS: 3_600_000, DrainTimeoutMS: 3_600_000}
		o.Keeper = places
		o.times.grace, o.times.margin = 0, 0
	})
	l := b.node.link()
	l.send(link.Message{Op: link.OpSettings, Settings: &link.Settings{Overlap: true, StartTimeoutMS: 50, DrainTimeoutMS: 50}})
	l.start(1)
	if !receive(t, "the place", places).Overlap {
		t.Error("the place has no overlap")
	}
	receive(t, "Leave, without an answer of the node", b.leaves())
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
	wait.Until(t, "retries", func() bool { return b.node.asked.Load() >= 3 && other.asked.Load() >= 3 })
	if len(b.Refused()) > 0 {
		t.Fatal("one node's refusal is final")
	}
	other.refuse.Store(http.StatusForbidden)
	if err := receive(t, "the refusal", b.Refused()); !errors.As(err, new(*link.RefusedError)) {
		t.Error(err)
	}
	receive(t, "Leave without a link", b.leaves())
}
