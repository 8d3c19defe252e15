package setup

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/internal/hosts/journald"
	"github.com/botnode/botnode/internal/hosts/ssh"
)

// This file watches the process of a bot in Go.

const (
	// observeTimeout bounds the questions to one node, so that a hanging one doesn't hide the crash of another.
	observeTimeout = 10 * time.Second
	// lastLines is how much of a failed process's output is shown. searchedEntries bounds the search for it.
	lastLines       = 120
	searchedEntries = 2000
)

// goNode is what is known of a host's node while the nodes are being restarted.
type goNode struct {
	*machine
	// isDue says that the node has yet to be restarted, and restartedAt when that was done.
	isDue       bool
	restartedAt time.Time
	// pid is the first process that was seen after the restart, and hasCrashed says that this one has ended.
	pid        int
	hasCrashed bool

	// The rest is from the last look. All of it is false if ssh has failed.
	isReached bool
	isDown    bool // systemd says that it has no process
	answers   bool
	isReady   bool // it has caught up, so it counts toward the majority
	isLeader  bool
	status    api.Status
	// isChangedByOther says that another command has given the host a record since this one last did, or looked.
	isChangedByOther bool
}

func (n *goNode) markRestarted() { *n = goNode{machine: n.machine, restartedAt: time.Now()} }

// running returns the record that the node's last process was started with.
func (n *goNode) running() *record { return cmp.Or(n.trial, n.record) }

func (n *goNode) isRestarted() bool { return !n.restartedAt.IsZero() }

// observe looks at a node again. Only systemd can tell a process that has died from one that is slow to start.
func (r *run) observe(ctx context.Context, n *goNode) {
	*n = goNode{machine: n.machine, isDue: n.isDue, restartedAt: n.restartedAt, pid: n.pid, hasCrashed: n.hasCrashed}
	// The records are read last, so a restart by another command never shows without that command's record.
	const show = `systemctl show -p ActiveState -p ExecMainPID "$service" | tr = ' '; echo "records $(records_sum)"`
	out, err := output(ctx, n.host, ssh.Script{Text: n.script("records") + show, Root: true})
	state := cmp.Or(valuesOf(out, "ActiveState")...)
	if err != nil || state == "" {
		return
	}
	n.isReached = true
	n.isChangedByOther = cmp.Or(valuesOf(out, "records")...) != n.recordsSum
	n.isDown = state != "active"
	if n.isRestarted() {
		pid, _ := strconv.Atoi(cmp.Or(valuesOf(out, "ExecMainPID")...)) // 0 if systemd has forgotten it
		n.pid = cmp.Or(n.pid, pid)
		n.hasCrashed = n.hasCrashed || n.isDown || pid != n.pid
	}
	if n.isDown {
		return
	}
	client := r.client(n.machine)
	r.tunnelTo(n.machine).AwaitLogin(ctx)
	ctx, cancel := context.WithTimeout(ctx, observeTimeout)
	defer cancel()
	if n.status, err = client.Status(ctx, false); err != nil {
		return
	}
	n.answers = true
	n.isLeader = n.status.State == "leader"
	countsItself := func(each api.Node) bool { return each.ID == n.status.ID && each.Fresh && hasCaughtUp(each) }
	n.isReady = n.status.Leader != nil && slices.ContainsFunc(n.status.Nodes, countsItself)
}

// showLastOutput prints and returns the last lines of a node's failed process, without the secrets among its settings.
func (r *run) showLastOutput(ctx context.Context, n *goNode, settings map[string]string) string {
	hide := redact.New(append(redact.ValuesOf(pairsOf(settings), nil), r.token))
	var lines []string
	searched := 0
	query := journald.Query{Host: n.host, Instance: n.instance, Node: n.id, NewestFirst: true}
	for e, err := range journald.Read(ctx, query) {
		if searched++; err != nil || searched > searchedEntries || len(lines) == lastLines {
			break
		}
		if e.PID == n.pid && e.Kind == journald.Printed {
			lines = append(lines, hide(e.Text))
		}
	}
	slices.Reverse(lines)
	for _, line := range lines {
		r.printf("  %s | %s\n", n.id, strings.ReplaceAll(line, "\t", "    "))
	}
	return strings.Join(lines, "\n")
}
