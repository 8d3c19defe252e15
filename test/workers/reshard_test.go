//go:build workers && linux

package workers

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestManagerAfterResharding compares what `botnode reshard` and the status say with what a manager's next start does.
func TestManagerAfterResharding(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("long form: resharding takes half a minute")
	}
	const before, after = 2, 4
	crash := func(x *shardedRun) { x.Must(syscall.Kill(x.records("manager")[0].pid, syscall.SIGKILL)) }
	restart := func(x *shardedRun) { x.OK("joe", "restart", "--now") }
	for _, tt := range []struct {
		name, totalShards, parts string
		kind                     shardedKind
		end                      func(*shardedRun)
		next                     int
	}{
		{"crash", "auto", "off", shardedKinds[0], crash, after},
		{"spread-crash", "auto", "manager", shardedKinds[0], crash, after},
		{"spread-restart", "auto", "manager", shardedKinds[0], restart, after},
		{"hybrid-restart", "auto", "off", shardedKinds[1], restart, after},
		{"own-total", fmt.Sprint(before), "off", shardedKinds[0], crash, before},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			tt.kind.command(t)
			o := discordOptions(1)
			o.Guilds, o.Shards, o.MaxConcurrency = 48, before, 1
			x := &shardedRun{botRun: &botRun{site: newSiteWith(t, o)}, kind: tt.kind}
			x.startNodes(setup{
				command: tt.kind.manager, oneNode: true, env: []string{"TOTAL=" + tt.totalShards},
				flags: []string{shardIntents, "--worker-parts=" + tt.parts},
			})
			x.awaitShards(before, false)

			changes := tt.next != before
			said := x.node.CLI("joe", "reshard", "--to", fmt.Sprint(after), "--detach")
			if said.Code != 0 || strings.Contains(said.Stdout, "gets 4 at its next start") != changes {
				t.Fatalf("reshard: %+v", said)
			}
			wait.Within(t, "the cluster has resharded", 3*wait.Patience, func() error {
				st, err := x.node.status("joe")
				return wait.That(err == nil && st.Bots[0].Layout == after, "%+v, %v", st.Bots, err)
			})
			x.awaitShards(before, changes)
			if started := len(x.records("started")); started != x.processes() {
				t.Errorf("resharding itself has restarted processes: %d starts", started)
			}

			tt.end(x)
			x.await("manager", 2)
			x.awaitShards(tt.next, false)
		})
	}
}

// awaitShards returns when the worker answers in a total of shards, the health is ok, and the status has or lacks the
// note worker_shards_change.
func (x *shardedRun) awaitShards(total int, isNoted bool) {
	x.T.Helper()
	x.total = total
	wait.For(x.T, fmt.Sprint("the worker has ", total, " shards"), func() error {
		st, err := x.node.status("joe")
		if err != nil || len(st.Bots) == 0 || st.Bots[0].Worker == nil {
			return cmp.Or(err, fmt.Errorf("no worker in %+v", st.Bots))
		}
		w := st.Bots[0].Worker
		serves := w.State == api.WorkerActive && len(w.Parts) == x.processes() && w.Parts[0].TotalShards == total
		serves = serves && allPartsServe(w)
		hasNote := slices.ContainsFunc(st.Notes, func(n api.Problem) bool { return n.Code == "worker_shards_change" })
		return wait.That(serves && hasNote == isNoted && st.Health == "ok", "%+v, %+v, %+v", w, st.Notes, st.Problems)
	})
	x.pingAll()
}
