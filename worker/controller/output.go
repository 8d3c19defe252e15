package controller

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/worker/link"
)

// This file passes what a worker's copies print to Options.Output. The output comes from the supervisor, and the add-on
// repeats the lines that listeners have printed. The program knows the key of both links, so neither of them can give a
// line a kind of botnode's own.

// maxPrinted bounds the text of an OpPrinted. The add-ons send less.
const maxPrinted = 16 << 10

// ServeOutput serves the link over which a supervisor sends a copy's output, until the link or the copy ends.
func (h *Host) ServeOutput(w http.ResponseWriter, r *http.Request) {
	c := h.authenticateCopy(w, r)
	if c == nil {
		return
	}
	p, _, ok := h.accept(w, r)
	if !ok {
		return
	}
	defer p.close()
	if !h.registerLink(func() bool { return h.ctx.Err() == nil }) {
		return
	}
	defer h.wg.Done()
	defer context.AfterFunc(c.listed, p.close)()
	p.send(link.Message{Op: link.OpWelcome})
	_ = p.serve(0, func(m link.Message) {
		c.keepOutput(&m)
		p.send(link.Message{Op: link.OpOutput})
	})
}

// keepOutput takes an OpOutput.
func (c *Copy) keepOutput(m *link.Message) {
	var lines []botlog.Line
	if m.Dropped > 0 {
		text := fmt.Sprintf("dropped %s, which came faster than they could be kept", plural.Of(m.Dropped, "line"))
		lines = append(lines, botlog.Line{Kind: api.LogDropped, PID: m.PID, Text: text})
	}
	for _, l := range m.Lines {
		lines = append(lines, botlog.Line{Kind: streamKind(l.Stream), PID: m.PID, Text: l.Text})
	}
	c.keep(lines...)
}

// keepPrinted takes an OpPrinted.
func (c *Copy) keepPrinted(m *link.Message) {
	if m.Event == 0 {
		return
	}
	if m.Dropped > 0 || len(m.Text) > maxPrinted {
		c.keep(botlog.Line{Kind: api.LogDropped, Event: m.Event})
		return
	}
	var lines []botlog.Line
	for text := range strings.Lines(c.hideKey(botlog.WithoutColours(m.Text))) {
		if strings.TrimSpace(text) != "" {
			text = strings.TrimRight(text, "\r\n")
			lines = append(lines, botlog.Line{Kind: streamKind(m.Stream), Event: m.Event, Text: text})
		}
	}
	c.keep(lines...)
}

func streamKind(stream string) string {
	if stream == api.LogStderr {
		return api.LogStderr
	}
	return api.LogStdout
}

// keep passes lines of a worker's copy on, if the node keeps output.
func (c *Copy) keep(lines ...botlog.Line) {
	if c.host.o.Output == nil || c.worker == nil {
		return
	}
	for i := range lines {
		lines[i].Host = c.worker.RemoteHost
		lines[i].Release = c.worker.Release
		lines[i].Part = c.worker.Shards.String()
	}
	c.host.o.Output(c.ref.Bot, lines...)
}
