package integration

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// piped is a node without a terminal, whose log goes to a pipe and whose token is in .env.
type piped struct {
	*exec.Cmd
	log  io.ReadCloser
	http string
}

// startPiped starts a node with a shell script as its worker. The words of wrapper come before the node's command.
func startPiped(t *testing.T, script string, wrapper ...string) *piped {
	t.Parallel()
	discord := sim.New(sim.Options{Latency: -1, Token: "a.simulated.token"})
	must(t, discord.Start())
	t.Cleanup(discord.Close)
	n := &piped{http: testproc.FreeAddr(t)}
	words := slices.Concat(wrapper, []string{
		testcluster.Self, "start", "--bootstrap", "--id", "joe", "--discord-api", discord.APIURL(),
		"--cluster-addr", testproc.FreeAddr(t), "--http-addr", n.http, "--", "sh", "-c", script,
	})
	ctx, cancel := context.WithTimeout(t.Context(), 2*wait.Patience)
	t.Cleanup(cancel)
	n.Cmd = exec.CommandContext(ctx, words[0], words[1:]...)
	n.Dir = simtest.Dir(t)
	n.Env = []string{"PATH=" + os.Getenv("PATH")}
	n.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	must(t, os.WriteFile(filepath.Join(n.Dir, ".env"), []byte("TOKEN="+discord.Token()), 0o600))
	var err error
	n.log, err = n.StderrPipe()
	must(t, err)
	must(t, n.Start())
	t.Cleanup(func() { _ = n.Wait() })
	return n
}

// dropsLines waits until the node has dropped lines, and leads its cluster.
func (n *piped) dropsLines(t *testing.T) {
	want := regexp.MustCompile(`(?s)\nbotnode_has_leader 1.*\nbotnode_log_lines_dropped_total [1-9]`)
	wait.For(t, "dropped lines", func() error {
		res, err := http.Get("http://" + n.http + "/metrics")
		if err != nil {
			return err
		}
		defer res.Body.Close()
		text, err := io.ReadAll(res.Body)
		return wait.That(want.Match(text), "%s, %v", text, err)
	})
}

func TestALogThatNobodyReads(t *testing.T) {
	n := startPiped(t, `yes "$(printf %8000s x)" | head -n 800; exec sleep 300`)
	n.dropsLines(t)
	must(t, n.Process.Signal(syscall.SIGTERM))
	log, err := io.ReadAll(n.log)
	must(t, err)
	for _, want := range []string{`"code":"log_dropped"`, `"msg":"stopped"`} {
		if !strings.Contains(string(log), want) {
			t.Errorf("the log lacks %s", want)
		}
	}
	must(t, n.Wait())
}

func TestAClosedPipeAndSIGHUPDontKill(t *testing.T) {
	n := startPiped(t, `while echo tick; do sleep 0.1; done`)
	must(t, n.log.Close())
	n.dropsLines(t)
	must(t, n.Process.Signal(syscall.SIGHUP))
	n.dropsLines(t)
	must(t, n.Process.Signal(syscall.SIGTERM))
	must(t, n.Wait())
}

func TestNodeUnderNohupIgnoresSIGHUPAndItsWorkerDoesNot(t *testing.T) {
	n := startPiped(t, `sh -c 'kill -HUP $$'; echo "hung up: $?"; exec sleep 300`, "nohup")
	lines := bufio.NewScanner(n.log)
	for lines.Scan() && !strings.Contains(lines.Text(), `"msg":"hung up: `) {
		continue
	}
	if !strings.Contains(lines.Text(), "hung up: 129") {
		t.Errorf("SIGHUP hasn't ended a process of the worker: %s", lines.Text())
	}
	must(t, n.Process.Signal(syscall.SIGHUP))
	must(t, n.Process.Signal(syscall.SIGTERM))
	must(t, n.Wait())
}

func TestProcess1LeavesNoZombies(t *testing.T) {
	const container = "unshare --pid --kill-child --mount-proc"
	if exec.Command("sh", "-c", container+" true").Run() != nil {
		t.Skip("it needs root and unshare")
	}
	n := startPiped(t, `for orphan in $(sleep 0.1 & echo $!; setsid sleep 0.1 & echo $!); do
		while [ -e /proc/$orphan ]; do sleep 0.1; done
	done; echo collected; exec sleep 300`, strings.Fields(container)...)
	for lines := bufio.NewScanner(n.log); lines.Scan(); {
		if strings.Contains(lines.Text(), `"msg":"collected"`) {
			return
		}
	}
	t.Error("the zombies are still there")
}
