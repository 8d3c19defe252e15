package deploy

import (
	"maps"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/terminal"
)

// InstallLog prints the progress of a deploy's install on each node. The deploy polls all installs again and again, and
// InstallLog prints only what has changed.
type InstallLog struct {
	*terminal.Printer
	Shown map[string]api.NodeInstall // the last state that was printed, by node
}

// Show prints what has changed about the installs since its last call.
func (l InstallLog) Show(installs []api.NodeInstall) {
	before := maps.Clone(l.Shown)
	for _, in := range installs {
		was := before[in.Node]
		delete(before, in.Node)
		differs := in.State != was.State || in.Why != was.Why
		changed := differs && in.State != "waiting"
		echoed := strings.Contains(in.Output, "$ "+in.Why+"\n")
		if changed && in.State == "running" && !echoed {
			l.showState(in)
		}
		l.showOutput(in, was.Printed)
		if changed && in.State != "running" {
			l.showState(in)
		}
		l.Shown[in.Node] = in
	}
	for node := range before {
		l.Printf("%s: down; it gets the current release when it is back\n", terminal.Visible(node))
		delete(l.Shown, node)
	}
}

func (l InstallLog) showState(in api.NodeInstall) {
	text := in.State
	switch {
	case in.Why != "" && in.State == "running":
		text = in.Why
	case in.Why != "":
		text += ": " + in.Why
	}
	l.Printf("%s: %s\n", terminal.Visible(in.Node), terminal.Visible(text))
}

// showOutput prints the part of an install's output that follows the first `shown` bytes.
func (l InstallLog) showOutput(in api.NodeInstall, shown uint64) {
	if shown > in.Printed { // the node has restarted its install
		shown = 0
	}
	fresh := in.Output
	if missed := int(in.Printed-shown) - len(fresh); missed > 0 {
		l.Printf("%s | (%s left out)\n", terminal.Visible(in.Node), terminal.BytesText(uint64(missed)))
	} else {
		fresh = fresh[-missed:]
	}
	for line := range strings.Lines(fresh) {
		l.Printf("%s | %s\n", terminal.Visible(in.Node), terminal.VisibleLines(strings.TrimRight(line, "\r\n")))
	}
}
