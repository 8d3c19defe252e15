package inspect

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/internal/diagnostics/redact"
)

// logsPollEvery is how often `botnode logs -f` asks for new lines.
const logsPollEvery = 300 * time.Millisecond

// logsRun is one run of `botnode logs`.
type logsRun struct {
	*remote.Caller
	query   api.LogsQuery
	times   logsRange
	context int // of -C
	follow  bool
	asJSON  bool

	printed            int
	hasExplainedHidden bool
	missing            []api.MissingLogs // of the last page
	dropped            []api.DroppedLogs // those that the user was told of
}

// logsCommand returns `botnode logs`, which prints what the bot's worker has printed on any node.
func logsCommand(a *remote.Caller) *cobra.Command {
	r := &logsRun{Caller: a}
	c := &cobra.Command{
		Use: "logs", Short: "Print the bot's output, wherever it runs", Args: r.times.takeArgs,
		Long: "Print what the bot's program has printed, across nodes, restarts and releases, " +
			"with a line of botnode's own at each start, crash, stop, deploy and move. " +
			"With -f, go on until interrupted, also when the bot moves or a node fails. " +
			"Times are in this computer's zone.",
		Example: "  botnode logs -f\n  botnode logs --since 2h --grep '(?i)error' -C 3\n" +
			"  botnode logs --since '2026-03-01 14:30' --until 14:45",
	}
	fs := c.Flags()
	fs.BoolVarP(&r.follow, "follow", "f", false, "go on printing new lines")
	fs.IntVarP(&r.query.Last, "lines", "n", api.DefaultLogLines, "begin with the last `N` lines")
	r.times.addFlags(fs)
	fs.StringVar(&r.query.Grep, "grep", "", "only lines that match the regular expression `PATTERN`")
	fs.IntVarP(&r.query.After, "after-context", "A", 0, "with --grep, also the `N` lines after each match")
	fs.IntVarP(&r.query.Before, "before-context", "B", 0, "with --grep, also the `N` lines before each match")
	fs.IntVarP(&r.context, "context", "C", 0, "with --grep, also the `N` lines before and after each match")
	fs.BoolVar(&r.asJSON, "json", false, "print one JSON object per line")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, _ []string) error {
		if err := r.readFlags(fs); err != nil {
			return err
		}
		run := r.run
		if a.Target.InGo {
			run = r.readJournals
		}
		err := run(ctx, client)
		if r.follow && ctx.Err() != nil {
			return nil //nolint:nilerr // an interrupt is how following ends
		}
		return err
	})
}

// readFlags checks the flags, and completes the query with them.
func (r *logsRun) readFlags(fs *pflag.FlagSet) error {
	q := &r.query
	if err := r.times.read(q, time.Now()); err != nil {
		return err
	}
	if !fs.Changed("before-context") {
		q.Before = r.context
	}
	if !fs.Changed("after-context") {
		q.After = r.context
	}
	switch {
	case q.Last < 0 || q.Last > api.MaxLogLines:
		return terminal.Usagef("-n must be between 0 and %d; for more lines, use --since alone", api.MaxLogLines)
	case min(q.Before, q.After) < 0 || max(q.Before, q.After) > api.MaxLogContext:
		return terminal.Usagef("-A, -B and -C must be between 0 and %d", api.MaxLogContext)
	case r.hasContext() && q.Grep == "":
		return terminal.Usagef("-A, -B and -C need --grep")
	case r.follow && r.times.until.isSet:
		return terminal.Usagef("-f and --until are mutually exclusive: remove one")
	case q.Last == 0 && !r.follow:
		return terminal.Usagef("-n 0 prints nothing without -f")
	case q.Last == 0:
		q.Since = time.Nanosecond
	case r.times.since.isSet && !fs.Changed("lines"):
		q.Last = 0
	}
	return nil
}

func (r *logsRun) hasContext() bool { return r.query.Before+r.query.After > 0 }

func (r *logsRun) asksForTime() bool { return r.times.since.isSet || r.times.until.isSet }

func (r *logsRun) run(ctx context.Context, client *api.Client) error {
	node, stop := remote.NewAnyNode(ctx, r.Printer, client)
	defer stop()
	for q := r.query; ; {
		var page api.Logs
		err := node.Ask(ctx, func(ctx context.Context, c *api.Client) (err error) {
			page, err = c.Logs(ctx, q)
			return err
		})
		if err != nil {
			return err
		}
		q = api.LogsQuery{Cursor: page.Cursor, Grep: q.Grep, UntilMS: q.UntilMS, Before: q.Before, After: q.After}
		isBounded := !r.follow && r.query.Last > 0 && !r.hasContext()
		if isBounded && r.printed+len(page.Lines) >= r.query.Last {
			page.Lines = page.Lines[:r.query.Last-r.printed] // the others have come since the command began
			page.More = false
		}
		if err := r.printLines(page.Lines); err != nil {
			return err
		}
		r.warnOfMissing(page.Missing)
		r.warnOfDropped(page.Dropped)
		if page.More {
			continue
		}
		if !r.follow {
			r.explainSilence()
			return nil
		}
		if err := pause.For(ctx, logsPollEvery); err != nil {
			return err
		}
	}
}

func (r *logsRun) printLines(lines []api.LogLine) error {
	out := bufio.NewWriter(r.Out)
	encoder := r.JSONEncoder(out)
	for _, l := range lines {
		if l.BeginsGroup && r.printed > 0 && !r.asJSON {
			_, _ = fmt.Fprintln(out, r.Style.Dim("--")) // Flush returns the error
		}
		r.printed++
		if !r.asJSON {
			_, _ = fmt.Fprintln(out, formatLogLine(r.Style, &l)) // Flush returns the error
		} else if err := encoder.Encode(l); err != nil {
			return err
		}
	}
	if err := out.Flush(); err != nil {
		return err
	}
	hasHidden := slices.ContainsFunc(lines, func(l api.LogLine) bool { return strings.Contains(l.Text, redact.Hidden) })
	if hasHidden && !r.hasExplainedHidden && !r.asJSON {
		r.Warnf(terminal.HintHidden + "\n")
		r.hasExplainedHidden = true
	}
	return nil
}

// formatLogLine puts the time, the place and the source before a line's text. The program decides only what follows the
// bar, so none of its lines looks like one of botnode's own.
func formatLogLine(s terminal.Style, l *api.LogLine) terminal.Painted {
	origin := s.Dim(time.UnixMilli(l.AtMS).Local().Format(time.DateTime) + " " + cmp.Or(l.Host, l.Node))
	if l.Part != "" {
		origin += s.Dim(" [" + l.Part + "]")
	}
	// The text doesn't go through visible, which would spell out tabs and the parts of emojis.
	text := terminal.Painted(botlog.Harmless(l.Text))
	bar := "|"
	if l.Context {
		bar = "-"
	}
	switch {
	case l.Stream == api.LogStdout:
		return origin + s.Dim(" out "+bar+" ") + text
	case l.Stream == api.LogStderr:
		return origin + s.Red(" err "+bar+" ") + text
	case l.Kind == api.LogCrash:
		return origin + s.Red(" "+botlog.OwnPrefix+l.Text)
	}
	return origin + s.Yellow(" "+botlog.OwnPrefix+l.Text)
}

// warnOfMissing names the nodes whose lines have begun to be missing.
func (r *logsRun) warnOfMissing(missing []api.MissingLogs) {
	for _, m := range missing {
		if !slices.ContainsFunc(r.missing, func(known api.MissingLogs) bool { return known.Node == m.Node }) {
			r.Warnf("%s\n", terminal.Visible(m.Message))
		}
	}
	r.missing = missing
}

// removalReasons end a sentence about a node that has dropped its oldest lines.
var removalReasons = map[string]string{
	api.DroppedForAge:   "for their age; its --logs-keep says how long it keeps them",
	api.DroppedForSize:  "for lack of room; its --logs-size and its free disk say how much it keeps",
	api.DroppedByForget: "for `botnode forget`",
}

// warnOfDropped tells of dropped lines, once for each node and reason. That the oldest lines are gone is news only to
// a user who has asked for their time.
func (r *logsRun) warnOfDropped(dropped []api.DroppedLogs) {
	for _, d := range dropped {
		if slices.ContainsFunc(r.dropped, func(t api.DroppedLogs) bool { return t.Node == d.Node && t.Why == d.Why }) {
			continue
		}
		r.dropped = append(r.dropped, d)
		at := time.UnixMilli(d.AtMS).Local().Format(time.DateTime)
		if d.Why == api.DroppedForRate {
			r.Warnf("node %s has dropped lines that came faster than it could keep them, first at %s; "+
				"matches may be missing\n", terminal.Visible(d.Node), at)
		} else if r.asksForTime() {
			r.Warnf("node %s has dropped its lines up to %s, %s\n", terminal.Visible(d.Node), at, removalReasons[d.Why])
		}
	}
}

// explainSilence tells the user why the command has printed nothing.
func (r *logsRun) explainSilence() {
	if r.printed > 0 {
		return
	}
	if r.query.Grep != "" || r.asksForTime() {
		r.Warnf("no lines match\n")
		if r.query.Grep != "" {
			r.Warnf(terminal.HintHidden + "\n")
		}
	} else if r.Target.InGo {
		r.Warnf("the journals of the hosts have no output of the bot\n")
	} else {
		r.Warnf("no output is stored; only that of a worker is kept, and a Go bot's is in the log of its node\n")
	}
}
