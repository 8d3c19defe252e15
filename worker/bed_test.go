//go:build unix

package worker

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/worker/link"
)

const (
	// supervisorKey is what the supervisor shows, and copyKey what its copies get.
	supervisorKey, copyKey = "key-of-the-supervisor", "key-of-the-copy"
	// superviseVariable makes the test binary a supervisor for the node at that address.
	superviseVariable = "TEST_SUPERVISE"
)

// family is a script with a child and a grandchild. It prints the ids of all three.
const family = `sh -c 'sleep 300 & echo $1 $$ $!; wait' child $$ & wait`

// patient are times that no starved machine reaches.
var patient = times{
	pause: time.Hour, frozen: time.Hour, silent: time.Hour, stale: time.Hour, grace: time.Hour, margin: time.Hour,
}

func TestMain(m *testing.M) {
	if addr := os.Getenv(superviseVariable); addr != "" {
		patient.frozen = time.Second
		s, err := New(Options{
			Command: []string{"sh", "-c", `trap "" HUP IO; ` + family}, Nodes: []Node{{Addr: addr}}, Key: supervisorKey,
			Environment: Environment{Variables: os.Environ()}, Output: func(l Line) { fmt.Println(l.Text) },
			times: patient,
		})
		if err != nil {
			panic(err)
		}
		s.Start()
		<-time.After(5 * time.Minute) // the test kills it long before
		return
	}
	goleak.VerifyTestMain(m)
}

// fakeNode takes links, and leaves to the test what is said on them.
type fakeNode struct {
	t      *testing.T
	addr   string
	links  chan *fakeLink
	refuse atomic.Int32 // a status, or 0
	asked  atomic.Int32 // requests for a link
}

func newFakeNode(t *testing.T) *fakeNode {
	n := &fakeNode{t: t, links: make(chan *fakeLink, 64)}
	server := httptest.NewServer(n)
	t.Cleanup(server.Close)
	n.addr = server.Listener.Addr().String()
	return n
}

func (n *fakeNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != link.PathSupervisor {
		_, _ = fmt.Fprint(w, "node at ", n.addr)
		return
	}
	defer n.asked.Add(1)
	if status := int(n.refuse.Load()); status != 0 {
		http.Error(w, "not now", status)
		return
	}
	if got := r.Header.Get("Authorization"); got != "Bot "+supervisorKey {
		n.t.Errorf("the supervisor shows %q", got)
	}
	conn, err := link.Accept(w, r)
	if err != nil {
		return
	}
	n.t.Cleanup(func() { _ = conn.Close() })
	if hello, err := conn.Receive(wait.Patience); err == nil && conn.Send(link.Message{Op: link.OpWelcome}) == nil {
		n.links <- &fakeLink{Conn: conn, t: n.t, hello: hello}
	}
}

// remote returns the node as `botnode run` sees it.
func (n *fakeNode) remote() Node {
	return Node{Addr: n.addr, Dial: func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", n.addr)
	}}
}

// link waits for the next link.
func (n *fakeNode) link() *fakeLink { return receive(n.t, "a link", n.links) }

type fakeLink struct {
	*link.Conn
	t     *testing.T
	hello link.Message
}

func (l *fakeLink) send(m link.Message) {
	l.t.Helper()
	if err := l.Send(m); err != nil {
		l.t.Fatal(err)
	}
}

func (l *fakeLink) start(id uint64) { l.send(link.Message{Op: link.OpStart, Copy: id, Key: copyKey}) }
func (l *fakeLink) beat(fresh bool) { l.send(link.Message{Op: link.OpBeat, Fresh: fresh}) }

// keepBeating sends fresh beats until the test ends.
func (l *fakeLink) keepBeating() {
	var wg sync.WaitGroup
	wg.Go(func() {
		pause.Every(l.t.Context(), 20*time.Millisecond, func(time.Time) {
			_ = l.Send(link.Message{Op: link.OpBeat, Fresh: true})
		})
	})
	l.t.Cleanup(wg.Wait)
}

// expect returns the next message, which is of op. Beats are skipped unless they are expected. An op of "" expects the
// link's end.
func (l *fakeLink) expect(op string) link.Message {
	l.t.Helper()
	for end := time.Now().Add(wait.Patience); time.Now().Before(end); {
		m, err := l.Receive(wait.Patience)
		switch {
		case m.Op == op && !os.IsTimeout(err):
			return m
		case m.Op != link.OpBeat:
			l.t.Fatalf("got %+v, %v; want %q", m, err, op)
		}
	}
	l.t.Fatalf("only beats; want %q", op)
	return link.Message{}
}

// bed is a supervisor that runs a shell script for a fake node.
type bed struct {
	*Supervisor
	t     *testing.T
	node  *fakeNode
	lines chan Line
}

func newBed(t *testing.T, script string, tune ...func(*Options, *fakeNode)) *bed {
	t.Parallel()
	b := &bed{t: t, node: newFakeNode(t), lines: make(chan Line, 1000)}
	o := Options{
		Command: []string{"sh", "-c", script}, Nodes: []Node{{Addr: b.node.addr}}, Key: supervisorKey,
		Environment: Environment{Variables: []string{"PATH=" + os.Getenv("PATH")}},
		Output:      func(l Line) { b.lines <- l }, times: patient,
	}
	for _, f := range tune {
		f(&o, b.node)
	}
	var err error
	if b.Supervisor, err = New(o); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.Close(); err != nil {
			t.Error(err)
		}
	})
	b.Start()
	return b
}

// started waits for a link, and starts copy 1 on it.
func (b *bed) started() *fakeLink {
	l := b.node.link()
	l.start(1)
	return l
}

func (b *bed) line() string { return receive(b.t, "a line", b.lines).Text }

// leaves calls Leave, and returns a channel that is closed when that has returned.
func (b *bed) leaves() <-chan struct{} {
	left := make(chan struct{})
	go func() {
		defer close(left)
		b.Leave()
	}()
	return left
}

func receive[T any](t *testing.T, what string, c <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(wait.Patience):
		t.Fatalf("waiting for %s", what)
	}
	return v
}

// States of processes.
const (
	running = "running"
	paused  = "paused"
	dead    = "dead"
)

// stateOf asks the system. A zombie is dead.
func stateOf(pid string) string {
	stat, _ := os.ReadFile("/proc/" + pid + "/stat")
	_, state, _ := strings.Cut(string(stat), ") ")
	if _, err := os.Stat("/proc/self"); err != nil {
		out, _ := exec.Command("ps", "-o", "stat=", "-p", pid).Output()
		state = strings.TrimSpace(string(out))
	}
	switch {
	case state == "" || state[0] == 'Z' || state[0] == 'X':
		return dead
	case state[0] == 'T':
		return paused
	}
	return running
}

// are returns an error unless all processes of a line of ids are in a state.
func are(pids, want string) error {
	for pid := range strings.FieldsSeq(pids) {
		if _, err := strconv.Atoi(pid); err != nil {
			return err
		}
		if got := stateOf(pid); got != want {
			return fmt.Errorf("process %s of %s is %s, not %s", pid, pids, got, want)
		}
	}
	return nil
}

func assertAre(t *testing.T, pids, want string) {
	t.Helper()
	if err := are(pids, want); err != nil {
		t.Error(err)
	}
}

func become(t *testing.T, pids, want string) {
	t.Helper()
	wait.For(t, want, func() error { return are(pids, want) })
}
