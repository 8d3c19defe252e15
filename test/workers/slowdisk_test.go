//go:build workers && linux

package workers

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/disklab"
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

// TestLoneNodeWithASlowDiskKeepsItsBot delays each of the node's syncs by less than a write may take, and then by more.
func TestLoneNodeWithASlowDiskKeepsItsBot(t *testing.T) {
	if _, err := exec.LookPath("strace"); err != nil || testing.Short() {
		t.Skip("long form, which needs strace: packages consensus, shard and worker test the rules")
	}
	t.Parallel()
	command := withProgram(discordJS.command(t), "kinds")
	x := newBotRun(t, kind{name: "slow"}, command, byKill, true)
	node, err := parentOf(x.pid)
	x.Must(err)
	for _, delay := range []time.Duration{4 * time.Second, 9 * time.Second} {
		heal, err := disklab.DelaySyncs(node, delay)
		x.Must(err)
		begun := time.Now()
		x.ping("slow-" + delay.String())
		x.ping("slower-" + delay.String())
		heal()
		if took := time.Since(begun); took < delay {
			t.Errorf("no sync was delayed by %v: the answer took %v", delay, took)
		}
	}
	x.ping("quick")
	if starts := len(x.records("started")); starts != 1 || strings.Contains(x.Nodes["joe"].Proc.Log(), "worker paused") {
		t.Errorf("the bot was started %d times:\n%s", starts, x.Nodes["joe"].Proc.Log())
	}
}
