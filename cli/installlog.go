package cli

import (
	"maps"
	"strings"

	"github.com/botnode/botnode/admin/api"
)

// installLog prints the progress of a deploy's install on each node. The deploy polls all installs again and again, and
// installLog prints only what has changed.
type installLog struct {
	*printer
	shown map[string]api.NodeInstall // the last state that was printed, by node
}

func (l installLog) show(installs []api.NodeInstall) {
	before := maps.Clone(l.shown)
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
		l.shown[in.Node] = in
	}
	for node := range before {
		l.printf("%s: down; it gets the current release when it is back\n", visible(node))
		delete(l.shown, node)
	}
}

func (l installLog) showState(in api.NodeInstall) {
	text := in.State
	switch {
	case in.Why != "" && in.State == "running":
		text = in.Why
	case in.Why != "":
		text += ": " + in.Why
	}
	l.printf("%s: %s\n", visible(in.Node), visible(text))
}

// showOutput prints the part of an install's output that follows the first `shown` bytes.
func (l installLog) showOutput(in api.NodeInstall, shown uint64) {
	if shown > in.Printed { // the node has restarted its install
		shown = 0
	}
	fresh := in.Output
	if missed := int(in.Printed-shown) - len(fresh); missed > 0 {
		l.printf("%s | (%s left out)\n", visible(in.Node), bytesText(uint64(missed)))
	} else {
		fresh = fresh[-missed:]
	}
	for line := range strings.Lines(fresh) {
		l.printf("%s | %s\n", visible(in.Node), visibleLines(strings.TrimRight(line, "\r\n")))
	}
}
