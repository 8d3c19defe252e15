//go:build unix

package transport

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

type process struct {
	cmd  *exec.Cmd
	addr string
}

func startPeer(t *testing.T, addr string, inc uint64) *process {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%s %d", peerEnv, addr, inc))
	cmd.Stderr = os.Stderr
	stdin, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	p := &process{cmd: cmd}
	t.Cleanup(func() {
		_ = stdin.Close()
		p.signal(syscall.SIGKILL)
		_ = cmd.Wait()
	})
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil || strings.HasPrefix(line, "error") {
		t.Fatalf("peer process said %q, %v", line, err)
	}
	p.addr = strings.TrimSpace(line)
	return p
}

// signal goes to this one process, by its id.
func (p *process) signal(s syscall.Signal) { _ = p.cmd.Process.Signal(s) }

// patient is a link's timing with which no timer ends a connection before the test's patience has.
var patient = linkTiming{
	ping: defaultTiming.ping, silence: time.Hour, cut: time.Hour,
	backoffMin: defaultTiming.backoffMin, backoffMax: defaultTiming.backoffMax,
}

// reaches waits for an event. On the wall clock a link may be Lost and Up again at any time, but not Dead.
func reaches(t *testing.T, events <-chan LinkEvent, s LinkState, inc uint64) {
	t.Helper()
	wait.Until(t, fmt.Sprintf("%v of #%d", s, inc), func() bool {
		for len(events) > 0 {
			e := <-events
			if e.State == s && e.Peer.Incarnation == inc {
				return true
			}
			if e.State == Dead {
				t.Fatalf("#%d is dead (%v), want %v of #%d", e.Peer.Incarnation, e.Err, s, inc)
			}
		}
		return false
	})
}

func TestKilledProcessIsDeadAtOnce(t *testing.T) {
	t.Parallel()
	w, events := (&network{t: t}).watcher(nil, patient)
	addr := testproc.FreeAddr(t)
	w.Watch(addr, "peer")
	for inc := range uint64(5) {
		p := startPeer(t, addr, inc+1)
		reaches(t, events, Up, inc+1)
		p.signal(syscall.SIGKILL)
		reaches(t, events, Dead, inc+1)
		_ = p.cmd.Wait()
	}
}

func TestPausedProcessIsLostNeverDead(t *testing.T) {
	t.Parallel()
	quick := defaultTiming
	quick.ping, quick.silence, quick.cut = 20*time.Millisecond, 100*time.Millisecond, 300*time.Millisecond
	p := startPeer(t, testproc.FreeAddr(t), 7)
	w, events := (&network{t: t}).watcher(nil, quick)
	w.Watch(p.addr, "peer")
	reaches(t, events, Up, 7)
	conn, err := w.connect(testContext(t), p.addr)
	must(t, err)
	p.signal(syscall.SIGSTOP)
	reaches(t, events, Lost, 7)
	<-conn.closed
	if _, err := w.Probe(testContext(t), p.addr); err == nil || isRefused(err) {
		t.Errorf("a redial must hang in the handshake: %v", err)
	}
	p.signal(syscall.SIGCONT)
	reaches(t, events, Up, 7)
	p.signal(syscall.SIGKILL)
	reaches(t, events, Dead, 7)
}

func TestDeathBehindAName(t *testing.T) {
	n := &network{t: t}
	w, events := n.watcher(nil, patient)
	p := n.node("peer", nil)
	_, port, _ := net.SplitHostPort(p.Addr())
	w.Watch("localhost:"+port, "peer")
	reaches(t, events, Up, 1)
	// A refusal by another of the name's addresses proves nothing.
	living := &link{t: w, addr: "name:" + port, remote: p.Addr()}
	if living.socketRefuses() {
		t.Error("a living socket address confirmed a death")
	}
	_ = p.Close()
	reaches(t, events, Dead, 1)
}
