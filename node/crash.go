package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/internal/diagnostics/stack"
	"github.com/botnode/botnode/internal/system/crash"
	"github.com/botnode/botnode/node/status"
	"github.com/botnode/botnode/shard"
)

// lastCrash is what an earlier process of this node has printed at its end.
type lastCrash struct {
	output string // may have secrets; "" if there is nothing to report
	at     time.Time
	recent []time.Time // the times of this crash and of those shortly before it
}

// captureCrashes has a crash of this process written to the data directory, and reads that of the last process. A node
// can work without either, so a failure is only logged.
func (n *Node) captureCrashes() {
	if !n.o.CaptureCrashes {
		return
	}
	err := crash.Capture(n.o.DataDir)
	n.cleanups.Add("crash output", crash.Release)
	output, at, readErr := crash.Unreported(n.o.DataDir)
	n.lastCrash = lastCrash{output: output, at: at}
	n.warnOfCrashFile(errors.Join(err, readErr))
	if output != "" {
		n.lastCrash.recent, err = crash.NoteRecent(n.o.DataDir, n.o.Version, at)
		n.warnOfCrashFile(err)
	}
}

func (n *Node) warnOfCrashFile(err error) {
	if err != nil {
		n.log.Warn("can't use the file for crash output; `botnode errors` may lack a crash of this node",
			zap.String("code", "node_crash_file"), zap.Error(err))
	}
}

// announceCrashedRun tells all nodes which run of a handler has crashed the last process, if its output shows that.
func (n *Node) announceCrashedRun() {
	parsed, _ := stack.ParseGoCrash(n.lastCrash.output)
	if run := parsed.Label(shard.RunLabel); run != "" {
		n.manager.AnnounceCrashedRun(run, n.peers.Others())
	}
}

// tellOfCrashLoop has the status show that this node keeps crashing, as long as enough of its crashes are recent.
// Between its crashes, such a node looks healthy.
func (n *Node) tellOfCrashLoop(ctx context.Context) {
	recent := n.lastCrash.recent
	if len(recent) < status.CrashLoop {
		return
	}
	left := crash.RecentFor - time.Since(recent[len(recent)-status.CrashLoop])
	if left <= 0 {
		return
	}
	n.Tell("", api.Problem{
		Code:    "node_crashing",
		Message: fmt.Sprintf("node %s has crashed %d times in five minutes", n.o.ID, len(recent)),
		Hint:    "`botnode errors` shows why; if the fault is in the bot's code, fix it, and deploy",
	})
	if pause.For(ctx, left) == nil {
		n.Tell("", api.Problem{Code: "node_crashing"})
	}
}

// reportLastCrash adds the last process's crash to the errors of each bot that this node runs.
func (n *Node) reportLastCrash(ctx context.Context) {
	if n.lastCrash.output == "" {
		return
	}
	n.log.Warn("this node's last process has crashed; `botnode errors` shows why",
		zap.String("code", "node_crashed"), zap.Time("crashed_at", n.lastCrash.at))
	hasList := func(b *Bot) (exists bool) {
		n.View(func(s *fsm.State) { exists = s.Bot(b.Name) != nil })
		return exists
	}
	for !slices.ContainsFunc(n.o.Bots, hasList) || !n.CaughtUp() { // some of the secrets to hide are in the state
		if pause.For(ctx, 100*time.Millisecond) != nil {
			return
		}
	}
	output := n.HideOutput(redact.New(n.outputSecrets())(n.lastCrash.output))
	for _, b := range n.o.Bots {
		if n.errorList.ReportNodeCrash(ctx, b.Name, output, n.lastCrash.at) != nil {
			return
		}
	}
	n.warnOfCrashFile(crash.MarkReported(n.o.DataDir))
}
