package inspect

import (
	"context"
	"iter"
	"maps"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/internal/hosts/journald"
)

// This file is `botnode logs` for a bot in Go, whose output is in the journals of its hosts.

// journalRetryAfter is how long `botnode logs -f` leaves a host alone that it has lost.
const journalRetryAfter = 5 * time.Second

var kindsOfSystemd = map[journald.Kind]string{
	journald.Start: api.LogStart, journald.Stop: api.LogStop, journald.Crash: api.LogCrash,
}

// hostJournal reads the journal of one host.
type hostJournal struct {
	node  string
	query journald.Query
	// newest is the cursor of the newest entry that was read, or "".
	newest string
	err    error
}

// journalsRun is a logsRun for a bot in Go.
type journalsRun struct {
	*logsRun
	client   *api.Client
	hosts    []*hostJournal
	pattern  *regexp.Regexp
	mu       sync.Mutex // guards hide, previous and the printing, while the hosts are followed
	hide     func(string) string
	previous numberedLine // the line that was printed last
}

func (r *logsRun) readJournals(ctx context.Context, client *api.Client) (err error) {
	j := &journalsRun{logsRun: r, client: client}
	if j.pattern, err = regexp.Compile(r.query.Grep); err != nil {
		return terminal.Usagef(`--grep: %w; put \ before a character that is meant literally`, err)
	}
	begun := time.Now()
	bot, err := r.OpenGoBot(ctx, r.Printer)
	if err != nil {
		return err
	}
	defer bot.Close()
	j.hide = bot.Hider(PlainNames(ctx, client))
	nodes := bot.Nodes()
	for _, id := range slices.Sorted(maps.Keys(nodes)) {
		query := journalQuery(&r.query, begun)
		query.Host = nodes[id].Host
		query.Instance = nodes[id].Instance
		query.Node = id
		j.hosts = append(j.hosts, &hostJournal{node: id, query: query})
	}
	if err := j.printPast(ctx); err != nil {
		return err
	}
	if !r.follow {
		r.explainSilence()
		return ctx.Err()
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var all sync.WaitGroup
	for _, h := range j.hosts {
		h.query = journald.Query{
			Host: h.query.Host, Instance: h.query.Instance, Node: h.node, Since: begun, Follow: true,
		}
		all.Go(func() { fail(j.followHost(ctx, h)) })
	}
	all.Wait()
	return context.Cause(ctx)
}

func journalQuery(q *api.LogsQuery, now time.Time) (query journald.Query) {
	query.NewestFirst = q.Last > 0
	if q.Since > 0 {
		query.Since = now.Add(-q.Since)
	} else if q.FromMS > 0 {
		query.Since = time.UnixMilli(q.FromMS)
	}
	if q.UntilMS > 0 {
		query.Until = time.UnixMilli(q.UntilMS)
	}
	return query
}

// printPast prints the lines that the journals have now.
func (j *journalsRun) printPast(ctx context.Context) error {
	var sources []iter.Seq[numberedLine]
	for _, h := range j.hosts {
		sources = append(sources, j.lines(ctx, h))
	}
	for line := range selectLines(sources, &j.query) {
		if err := j.print(line); err != nil {
			return err
		}
	}
	for _, h := range j.hosts {
		j.warnOfFailure(h)
	}
	return nil
}

// followHost prints a host's new lines, also across its reboots. It returns only an error.
func (j *journalsRun) followHost(ctx context.Context, h *hostJournal) error {
	for {
		h.query.After = h.newest
		hadFailed := h.err != nil
		for line := range withContext(j.lines(ctx, h), j.query.Before, j.query.After) {
			if err := j.print(line); err != nil {
				return err
			}
		}
		if isNews := !hadFailed || h.newest != h.query.After; isNews && ctx.Err() == nil {
			j.warnOfFailure(h)
		}
		if err := pause.For(ctx, journalRetryAfter); err != nil {
			return err
		}
	}
}

// lines yields what a host's query finds. The lines that don't match are marked as context.
func (j *journalsRun) lines(ctx context.Context, h *hostJournal) iter.Seq[numberedLine] {
	return func(yield func(numberedLine) bool) {
		number := 0
		for entry, err := range journald.Read(ctx, h.query) {
			if h.err = err; err != nil {
				return
			}
			if !h.query.NewestFirst || number == 0 {
				h.newest = entry.Cursor
			}
			if h.query.NewestFirst {
				number--
			} else {
				number++
			}
			if h.query.Follow && entry.Kind == journald.Stop { // the next process may have a new secret
				j.readSecretsAgain(ctx)
			}
			if !yield(numberedLine{j.lineOf(h.node, &entry), number}) {
				return
			}
		}
	}
}

func (j *journalsRun) readSecretsAgain(ctx context.Context) {
	bot, err := j.OpenGoBot(ctx, j.Printer)
	if err != nil {
		return
	}
	defer bot.Close()
	hide := bot.Hider(PlainNames(ctx, j.client))
	j.mu.Lock()
	defer j.mu.Unlock()
	j.hide = hide
}

func (j *journalsRun) lineOf(node string, e *journald.Entry) api.LogLine {
	j.mu.Lock()
	text := botlog.Harmless(j.hide(botlog.WithoutColours(e.Text)))
	j.mu.Unlock()
	line := api.LogLine{AtMS: e.At.UnixMilli(), Node: node, Text: text, Context: !j.pattern.MatchString(text)}
	if line.Kind = kindsOfSystemd[e.Kind]; line.Kind != "" {
		line.Stream = api.LogBotnode
		return line
	}
	line.PID = e.PID
	line.Stream = api.LogStdout // the journal doesn't tell the program's two streams apart
	if e.Kind == journald.Warning {
		line.Stream = api.LogStderr
	}
	return line
}

func (j *journalsRun) print(line numberedLine) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	follows := line.Node == j.previous.Node && line.number == j.previous.number+1
	line.BeginsGroup = j.hasContext() && !follows
	j.previous = line
	return j.printLines([]api.LogLine{line.LogLine})
}

func (j *journalsRun) warnOfFailure(h *hostJournal) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if h.err != nil {
		j.Warnf("the lines of node %s are missing: %s\n", terminal.Visible(h.node), terminal.Visible(h.err.Error()))
	}
}

// PlainNames returns the names of `botnode env plain`, or none if no node answers.
func PlainNames(ctx context.Context, client *api.Client) []string {
	ctx, cancel := context.WithTimeout(ctx, remote.OptionalReadTimeout)
	defer cancel()
	env, _ := client.Env(ctx)
	return env.Plain
}
