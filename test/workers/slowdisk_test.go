//go:build workers && linux

package workers

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/botnode/botnode/internal/testkit/wait"
)

// parentOf returns the id of a process's parent.
func parentOf(pid int) (int, error) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	afterName := string(stat)[strings.LastIndexByte(string(stat), ')')+1:]
	return strconv.Atoi(strings.Fields(afterName)[1])
}

// TestLoneNodeWithASlowDiskKeepsItsBot has strace delay each of the node's syncs by four seconds.
func TestLoneNodeWithASlowDiskKeepsItsBot(t *testing.T) {
	if _, err := exec.LookPath("strace"); err != nil || testing.Short() {
		t.Skip("long form, which needs strace: packages shard and worker test the rules")
	}
	t.Parallel()
	command := withProgram(discordJS.command(t), "kinds")
	x := newBotRun(t, kind{name: "slow"}, command, byKill, true)
	node, err := parentOf(x.pid)
	x.Must(err)
	const syncs = "fsync,fdatasync"
	strace := exec.CommandContext(t.Context(), "strace", "-f", "-p", strconv.Itoa(node), "-o", x.path("strace.log"),
		"-e", "trace="+syncs, "-e", "inject="+syncs+":delay_enter=4000000")
	x.Must(strace.Start())
	wait.Until(t, "strace has attached", func() bool {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", node))
		return err == nil && !strings.Contains(string(status), "TracerPid:\t0\n")
	})
	x.ping("slow")
	x.ping("slower")
	x.Must(strace.Process.Signal(syscall.SIGINT))
	_ = strace.Wait() // it has been interrupted
	x.ping("quick")
	if log, err := os.ReadFile(x.path("strace.log")); err != nil || !strings.Contains(string(log), "DELAYED") {
		t.Errorf("no sync was delayed: %v", err)
	}
	if starts := len(x.records("started")); starts != 1 || strings.Contains(x.Nodes["joe"].Proc.Log(), "worker paused") {
		t.Errorf("the bot was started %d times:\n%s", starts, x.Nodes["joe"].Proc.Log())
	}
}
