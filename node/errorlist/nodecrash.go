package errorlist

import (
	"cmp"
	"context"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/diagnostics/stack"
	"github.com/botnode/botnode/internal/diagnostics/story"
)

const nodeCrashTitle = "A node crashed"

// ReportNodeCrash adds the crash of an earlier process of this node to a bot's errors. output is what that process has
// printed, without secrets. It returns when the list has the crash, or with an error when ctx has ended.
func (c *Collector) ReportNodeCrash(ctx context.Context, bot, output string, at time.Time) error {
	g := nodeCrashGroup(bot, output, at)
	g.Nodes = []string{c.Node} // no version, since the process may have had another
	report := &fsm.ReportErrors{Bot: bot, ID: rand.Uint64(), Groups: fsm.ErrorList{}.With(g)}
	c.State.View(func(s *fsm.State) { report.Erased = s.ErasedBy(c.Node) })
	for {
		if _, err := c.propose(ctx, report); err == nil {
			return nil
		}
		if err := pause.For(ctx, reportEvery); err != nil {
			return err
		}
	}
}

// nodeCrashGroup returns a group with only this crash. If the output isn't that of Go's runtime, its last line is the
// error, and its last lines take the place of a stack.
func nodeCrashGroup(bot, output string, at time.Time) fsm.ErrorGroup {
	output = strings.TrimSpace(output)
	parsed, isOfRuntime := stack.ParseGoCrash(output)
	f := failure{kind: api.ErrorCrashed, title: nodeCrashTitle, stack: parsed.Stack}
	if isOfRuntime {
		f.text = cmp.Or(parsed.Cause, "fatal error of Go's runtime; the node's log names it")
	} else {
		f.text = strings.TrimSpace(output[strings.LastIndexByte(output, '\n')+1:])
	}
	f.cause = nodeCrashTitle + causeOf(f.text)
	g := f.group(&story.Event{Bot: bot}, &story.Run{Began: at})
	if !isOfRuntime && output != f.text {
		g.Stack = strings.ToValidUTF8(output[max(0, len(output)-maxStack):], "")
	}
	return g
}
