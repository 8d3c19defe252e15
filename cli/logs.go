package cli

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/botlog"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/internal/redact"
)

// logsPollEvery is how often `botnode logs -f` asks for new lines.
const logsPollEvery = 300 * time.Millisecond

// logsRun is one run of `botnode logs`.
type logsRun struct {
	*caller
	query  api.LogsQuery
	follow bool
	asJSON bool

	printed            int
	hasExplainedHidden bool
	missing            []api.MissingLogs // of the last page
}

// logsCommand returns `botnode logs`, which prints what the bot's worker has printed on any node.
func logsCommand(a *caller) *cobra.Command {
	c := &cobra.Command{
		Use: "logs", Short: "Print the bot's output, wherever it runs", Args: exactly(),
		Long: "Print what the bot's program has printed, across nodes, restarts and releases, " +
			"with a line of botnode's own at each start, crash, stop, deploy and move. " +
			"With -f, go on until interrupted, also when the bot moves or a node fails.",
		Example: "  botnode logs -f\n  botnode logs --since 2h --grep '(?i)error'",
	}
	r := &logsRun{caller: a}
	fs := c.Flags()
	fs.BoolVarP(&r.follow, "follow", "f", false, "go on printing new lines")
	fs.IntVarP(&r.query.Last, "lines", "n", api.DefaultLogLines, "begin with the last `N` lines")
	fs.DurationVar(&r.query.Since, "since", 0, "all lines within this time, such as 2h, unless -n limits them")
	fs.StringVar(&r.query.Grep, "grep", "", "only lines that match the regular expression `PATTERN`")
	fs.BoolVar(&r.asJSON, "json", false, "print one JSON object per line")
	return a.remote(c, 0, func(ctx context.Context, client *api.Client, _ []string) error {
		if err := r.readFlags(fs.Changed("lines"), fs.Changed("since")); err != nil {
			return err
		}
		err := r.run(ctx, client)
		if r.follow && ctx.Err() != nil {
			return nil //nolint:nilerr // an interrupt is how following ends
		}
		return err
	})
}

// readFlags checks -n and --since, and makes them say where the query begins.
func (r *logsRun) readFlags(hasLines, hasSince bool) error {
	q := &r.query
	switch {
	case q.Last < 0 || q.Last > api.MaxLogLines:
		return usagef("-n must be between 0 and %d; for more lines, use --since alone", api.MaxLogLines)
	case hasSince && q.Since <= 0:
		return usagef("--since must be a positive duration, such as 2h")
	case q.Last == 0 && !r.follow:
		return usagef("-n 0 prints nothing without -f")
	case q.Last == 0:
		q.Since = time.Nanosecond
	case hasSince && !hasLines:
		q.Last = 0
	}
	return nil
}

func (r *logsRun) run(ctx context.Context, client *api.Client) error {
	node, stop := newAnyNode(ctx, r.printer, client)
	defer stop()
	for q := r.query; ; {
		var page api.Logs
		err := node.ask(ctx, func(ctx context.Context, c *api.Client) (err error) {
			page, err = c.Logs(ctx, q)
			return err
		})
		if err != nil {
			return err
		}
		q = api.LogsQuery{Cursor: page.Cursor, Grep: q.Grep}
		if bounded := !r.follow && r.query.Last > 0; bounded && r.printed+len(page.Lines) >= r.query.Last {
			page.Lines = page.Lines[:r.query.Last-r.printed] // the others have come since the command began
			page.More = false
		}
		if err := r.printLines(page.Lines); err != nil {
			return err
		}
		r.warnOfMissing(page.Missing)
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
	r.printed += len(lines)
	out := bufio.NewWriter(r.out)
	encoder := r.jsonEncoder(out)
	for _, l := range lines {
		if !r.asJSON {
			_, _ = fmt.Fprintln(out, formatLogLine(r.style, &l)) // Flush returns the error
		} else if err := encoder.Encode(l); err != nil {
			return err
		}
	}
	if err := out.Flush(); err != nil {
		return err
	}
	hasHidden := slices.ContainsFunc(lines, func(l api.LogLine) bool { return strings.Contains(l.Text, redact.Hidden) })
	if hasHidden && !r.hasExplainedHidden && !r.asJSON {
		r.warnf(hintHidden + "\n")
		r.hasExplainedHidden = true
	}
	return nil
}

// formatLogLine puts the time, the place and the source before a line's text. The program decides only what follows the
// bar, so none of its lines looks like one of botnode's own.
func formatLogLine(s style, l *api.LogLine) painted {
	origin := s.dim(time.UnixMilli(l.AtMS).Local().Format(time.DateTime) + " " + cmp.Or(l.Host, l.Node))
	if l.Part != "" {
		origin += s.dim(" [" + l.Part + "]")
	}
	// The text doesn't go through visible, which would spell out tabs and the parts of emojis.
	text := painted(botlog.Harmless(l.Text))
	switch {
	case l.Stream == api.LogStdout:
		return origin + s.dim(" out | ") + text
	case l.Stream == api.LogStderr:
		return origin + s.red(" err | ") + text
	case l.Kind == api.LogCrash:
		return origin + s.red(" "+botlog.OwnPrefix+l.Text)
	}
	return origin + s.yellow(" "+botlog.OwnPrefix+l.Text)
}

// warnOfMissing names the nodes whose lines have begun to be missing.
func (r *logsRun) warnOfMissing(missing []api.MissingLogs) {
	for _, m := range missing {
		if !slices.ContainsFunc(r.missing, func(known api.MissingLogs) bool { return known.Node == m.Node }) {
			r.warnf("%s\n", visible(m.Message))
		}
	}
	r.missing = missing
}

// explainSilence tells the user why the command has printed nothing.
func (r *logsRun) explainSilence() {
	if r.printed > 0 {
		return
	}
	if r.query.Grep != "" || r.query.Since > 0 {
		r.warnf("no lines match\n")
		if r.query.Grep != "" {
			r.warnf(hintHidden + "\n")
		}
	} else {
		r.warnf("no output is stored; only that of a worker is kept, and a Go bot's is in the log of its node\n")
	}
}
