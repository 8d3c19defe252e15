package logs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/node/peers"
)

const (
	// searchTimeout bounds the wait for a node that may have to read all of its files.
	searchTimeout = 8 * time.Second
	// pageTimeout bounds the wait for a node's page. It is short, since a node that hangs delays each poll that much.
	pageTimeout = 3 * time.Second
)

var _ admin.LogReader = (*Logs)(nil)

// nodeAnswer is one node's answer to a query.
type nodeAnswer struct {
	node string
	botlog.Result
}

// nodeLine is a line with the node that has it.
type nodeLine struct {
	node string
	botlog.Line
}

// Read returns a page of a bot's lines from all nodes. The caller has checked q.
func (l *Logs) Read(ctx context.Context, bot string, q api.LogsQuery) (_ api.Logs, err error) {
	query := botlog.Query{Bot: l.identity(bot), Grep: q.Grep, LinesBefore: q.Before, LinesAfter: q.After}
	if q.UntilMS > 0 {
		query.Until = time.UnixMilli(q.UntilMS+1).UnixNano() - 1
	}
	out := api.Logs{Bot: bot, Lines: []api.LogLine{}, Missing: []api.MissingLogs{}}
	nodes := l.o.Peers.Nodes()
	now := time.Now().UnixNano()
	at := newCursor(max(time.UnixMilli(q.FromMS).UnixNano()-1, 0))
	if q.Since > 0 {
		at.Others = max(now-int64(q.Since), at.Others)
	}
	at.Began = at.Others
	if q.Cursor != "" {
		if at, err = parseCursor(q.Cursor); err != nil {
			return out, err
		}
	}
	if q.Last > 0 {
		// The nodes first send only the times of their newest lines. These say where to begin, and then the lines are
		// read like any other page. A node that is missing now will show only its later lines.
		times := query
		times.Last = q.Last
		answers, missing := l.ask(ctx, nodes, times, at, searchTimeout)
		out.Missing = append(out.Missing, missing...)
		begin := max(at.Others, beforeLast(answers, q.Last))
		at = newCursor(now)
		at.Began = begin
		nodes = nil
		for _, p := range answers {
			at.Nodes[p.node] = begin
			nodes = append(nodes, p.node)
		}
	}
	answers, missing := l.ask(ctx, nodes, query, at, pageTimeout)
	for _, m := range missing {
		if !slices.Contains(out.Missing, m) {
			out.Missing = append(out.Missing, m)
		}
	}
	lines, more := page(answers, at)
	for _, line := range lines {
		for _, leading := range line.Leading {
			out.Lines = append(out.Lines, nodeLine{line.node, leading}.forAPI())
		}
		out.Lines = append(out.Lines, line.forAPI())
	}
	out.Dropped = dropped(answers)
	out.More = more
	out.Cursor = at.String()
	return out, ctx.Err()
}

// Printed returns the lines that the listeners of some events have printed on some nodes since a time, by the events'
// positions. complete is false if some lines may be missing.
func (l *Logs) Printed(
	ctx context.Context, bot string, nodes []string, events []uint64, since time.Time,
) (lines map[uint64][]api.LogLine, complete bool) {
	query := botlog.Query{Bot: l.identity(bot), Events: events}
	answers, _ := l.ask(ctx, nodes, query, newCursor(since.UnixNano()), pageTimeout)
	lines = make(map[uint64][]api.LogLine)
	complete = len(answers) == len(nodes)
	for _, p := range answers {
		if p.More || p.Damaged {
			complete = false
		}
		for _, line := range p.Lines {
			lines[line.Event] = append(lines[line.Event], nodeLine{p.node, line}.forAPI())
		}
	}
	return lines, complete
}

// ask sends nodes a query for the lines after a cursor. It returns the answers, and says whose lines are missing.
func (l *Logs) ask(
	ctx context.Context, nodes []string, q botlog.Query, at cursor, timeout time.Duration,
) (answers []nodeAnswer, missing []api.MissingLogs) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	replies := l.o.Peers.AskAll(ctx, nodes, l.Answer, func(node string) peers.Request {
		own := q
		own.After = at.after(node)
		own.Began = at.Began
		return peers.Request{Kind: SearchKind, Logs: &own}
	})
	for _, r := range replies {
		if r.Err == nil && r.Logs != nil {
			answers = append(answers, nodeAnswer{r.Node, *r.Logs})
		}
		if why := whyMissing(&r); why != "" {
			missing = append(missing, api.MissingLogs{Node: r.Node, Message: fmt.Sprintf("node %s %s", r.Node, why)})
		}
	}
	return answers, missing
}

// whyMissing ends a sentence about a node whose reply lacks lines. It returns "" for a complete reply.
func whyMissing(r *peers.Reply) string {
	switch {
	case errors.Is(r.Err, peers.ErrDown):
		return "is down, so its lines are missing"
	case r.Err != nil || r.Logs == nil:
		return "doesn't answer, so its lines are missing"
	case r.Logs.Off:
		return "keeps no output, because its --logs-keep or --logs-size is 0"
	case r.Logs.CannotWrite:
		return "can't store its newest lines: its disk may be full"
	case r.Logs.Damaged:
		return "can't read some of its lines: check its disk"
	}
	return ""
}

// dropped lists what the nodes say of lines that they don't have.
func dropped(answers []nodeAnswer) (all []api.DroppedLogs) {
	for _, p := range answers {
		add := func(why string, at int64) {
			if at != 0 {
				all = append(all, api.DroppedLogs{Node: p.node, Why: why, AtMS: time.Unix(0, at).UnixMilli()})
			}
		}
		add(p.Removed.Why, p.Removed.Through)
		add(api.DroppedForRate, p.DroppedAt)
	}
	return all
}

// beforeLast returns a time just before the last n of all nodes' lines; 0 if there are fewer.
func beforeLast(answers []nodeAnswer, n int) int64 {
	var times []int64
	for _, p := range answers {
		times = append(times, p.Times...)
	}
	if len(times) < n {
		return 0
	}
	slices.Sort(times)
	return times[len(times)-n] - 1
}

// page merges the nodes' pages into one, and moves the cursor to its end. The page ends where the first of the nodes'
// pages that have more ends, since that node's next lines may be older than those of the others.
func page(answers []nodeAnswer, at cursor) (lines []nodeLine, more bool) {
	end := int64(math.MaxInt64)
	for _, p := range answers {
		if p.More {
			end = min(end, p.Through)
		}
		for _, line := range p.Lines {
			lines = append(lines, nodeLine{p.node, line})
		}
	}
	slices.SortStableFunc(lines, func(a, b nodeLine) int { return cmp.Compare(a.At, b.At) })
	if len(lines) > botlog.PageLines {
		end = min(end, lines[botlog.PageLines].At-1)
	}
	for _, p := range answers {
		at.Nodes[p.node] = max(at.after(p.node), min(p.Through, end))
	}
	return slices.DeleteFunc(lines, func(l nodeLine) bool { return l.At > end }), end != math.MaxInt64
}

func (l nodeLine) forAPI() api.LogLine {
	out := api.LogLine{
		AtMS: time.Unix(0, l.At).UnixMilli(), Node: l.node, Host: l.Host, Stream: l.Kind, PID: l.PID,
		Release: l.Release, Part: l.Part, Text: l.Text, Context: l.Context, BeginsGroup: l.BeginsGroup,
	}
	if l.IsOwn() {
		out.Stream = api.LogBotnode
		out.Kind = l.Kind
	}
	return out
}
