package inspect

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/node/status"
)

// The status begins with what the owner of a worker asks: is my bot up, where, with which release, since when, how much
// does it take, and what has failed. Of a bot in Go it says only what has failed, since the nodes are its processes.

const (
	// recentErrors is how far back the status looks for errors, and shownErrors is how many groups of them it lists.
	recentErrors = 24 * time.Hour
	shownErrors  = 3
)

func hasWorker(b api.Bot) bool { return b.Worker != nil }

// botsText has a paragraph for each bot that has a worker, or recent errors.
func (a viewCommands) botsText(ctx context.Context, client *api.Client, st *api.Status) string {
	if len(st.Bots) == 0 {
		return ""
	}
	s := a.Style
	groups, err := client.Errors(ctx, "")
	var texts []string
	for _, bot := range st.Bots {
		recent := recentErrorsOf(bot.Name, groups)
		var condition terminal.Painted
		var lines []terminal.Painted
		switch {
		case hasWorker(bot):
			condition = workerCondition(s, st, &bot)
			lines = slices.Concat(workerFacts(s, bot.Worker), processFacts(bot.Worker), failureFacts(s, &bot))
		case len(recent) > 0:
			condition = "has had " + s.Yellow("errors")
		default:
			continue
		}
		if err == nil { // the rest is still worth showing
			lines = append(lines, a.errorFacts(recent)...)
		}
		var text strings.Builder
		fmt.Fprintf(&text, "%s %s\n", s.Bold(botTitle(&bot)), condition)
		for _, line := range lines {
			fmt.Fprintf(&text, "  %s\n", line)
		}
		texts = append(texts, text.String())
	}
	return paragraphs(texts...)
}

func botTitle(b *api.Bot) string {
	switch {
	case b.UserName == "":
		return "bot " + b.Name
	case b.Name == input.DefaultBot:
		return "bot " + b.UserName
	}
	return "bot " + b.Name + " (" + b.UserName + ")"
}

var defaultBotInText = regexp.MustCompile(`\bbot ` + input.DefaultBot + `([^\w-]|$)`)

// withBotName puts the bot's name at Discord in place of "default", which the owner of a single bot has never chosen.
func withBotName(message string, st *api.Status) terminal.Painted {
	i := slices.IndexFunc(st.Bots, func(b api.Bot) bool { return b.Name == input.DefaultBot })
	if i < 0 {
		return terminal.Visible(message)
	}
	title := strings.ReplaceAll(botTitle(&st.Bots[i]), "$", "$$")
	return terminal.Visible(defaultBotInText.ReplaceAllString(message, title+"${1}"))
}

// workerCondition completes the sentence that begins with the bot's name. A bot is up only if users can reach it, which
// takes more than a running process.
func workerCondition(s terminal.Style, st *api.Status, b *api.Bot) terminal.Painted {
	w := b.Worker
	isUnplaced := func(p api.WorkerPart) bool { return p.Where == "" }
	switch {
	case st.Leader == nil || st.Stale:
		return "is " + s.Red("down, or out of this node's reach") + ": " + terminal.Visible(st.ID) + " has no leader"
	case w.State == api.WorkerWaiting:
		return "is " + s.Grade(w.State) + " for its first deploy"
	case w.State == api.WorkerReplacing:
		return "is " + s.Yellow("restarting")
	case w.Unserved != "" && slices.ContainsFunc(w.Parts, func(p api.WorkerPart) bool { return p.Where != "" }):
		return "is " + s.Yellow("partly up") + ": shards " + terminal.Visible(w.Unserved) + " have no active process"
	case w.State != api.WorkerActive && w.Stop == nil && len(w.Parts) > 0 && !slices.ContainsFunc(w.Parts, isUnplaced):
		return "is " + s.Yellow("partly up") + ": its manager has no active process"
	case w.State != api.WorkerActive && w.Stop == nil && w.RecentCrashes >= status.CrashLoop:
		return "is " + s.Red("down") + ": it keeps crashing"
	case w.State != api.WorkerActive:
		return "is " + s.Grade(w.State)
	}
	where := " on " + terminal.Visible(placesOf(w))
	if usage := activeUsage(w); usage != nil {
		where += terminal.Painted(", for " + terminal.DurationText(time.Duration(max(usage.UptimeS, 1))*time.Second))
	}
	if b.ShardsByState["ready"]+b.ShardsByState["moving"] == 0 {
		return "is running" + where + ", but " + s.Red("not connected to Discord")
	}
	return "is " + s.Green("up") + where
}

// placesOf names the supervisors of a worker's active processes.
func placesOf(w *api.Worker) string {
	places := []string{w.Where}
	for _, part := range w.Parts {
		places = append(places, part.Where)
	}
	slices.Sort(places)
	return strings.Join(slices.Compact(places), ", ")
}

// activeUsage adds up what the active processes take, and has the age of the oldest. It returns nil if no process is
// active, or if no such process's node has answered.
func activeUsage(w *api.Worker) (sum *api.WorkerUsage) {
	for _, c := range w.Copies {
		if c.State != api.WorkerActive || c.Usage == nil {
			continue
		}
		sum = cmp.Or(sum, &api.WorkerUsage{})
		sum.UptimeS = max(sum.UptimeS, c.Usage.UptimeS)
		sum.Processes += c.Usage.Processes
		sum.MemoryBytes += c.Usage.MemoryBytes
		sum.CPUPercent += c.Usage.CPUPercent
	}
	return sum
}

// processFacts says what the worker's processes take, and what waits for them.
func processFacts(w *api.Worker) (lines []terminal.Painted) {
	if text := consumptionText(activeUsage(w)); text != "" {
		lines = append(lines, terminal.Visible("uses: "+text))
	}
	for _, c := range w.Copies {
		if c.State == "offered" || c.State == api.WorkerActive {
			continue
		}
		line := "other process: " + copyState(terminal.Style{}, c) + " on " + terminal.Visible(c.Where)
		if text := consumptionText(c.Usage); text != "" {
			line += terminal.Visible("; " + text)
		}
		lines = append(lines, line)
	}
	if w.Unfinished > 0 && w.Stop == nil { // the lines about a stop say what waits
		oldest := terminal.DurationText(time.Duration(w.OldestMS) * time.Millisecond)
		line := fmt.Sprintf("unfinished events: %d, the oldest for %s", w.Unfinished, oldest)
		if w.BacklogBytes > 0 && w.WaitingMS >= time.Second.Milliseconds() { // a worker that keeps up has no backlog
			line += fmt.Sprintf("; at most %s, the backlog is %d %% full",
				terminal.BytesText(uint64(w.BacklogBytes)), int(100*w.BacklogUsed))
		}
		lines = append(lines, terminal.Visible(line))
	}
	return lines
}

// consumptionText returns "" if nothing is measured.
func consumptionText(u *api.WorkerUsage) string {
	if u == nil || u.Processes == 0 {
		return ""
	}
	text := fmt.Sprintf("%s of memory, %.1f%% CPU", terminal.BytesText(u.MemoryBytes), u.CPUPercent)
	if u.Processes > 1 {
		text += fmt.Sprintf(", in %d processes", u.Processes)
	}
	return text
}

func failureFacts(s terminal.Style, b *api.Bot) []terminal.Painted {
	w := b.Worker
	counts := fmt.Sprintf("restarts and deploys: %d, crashes: %d", w.Version, w.Crashes)
	if w.LostProcesses > 0 {
		counts += fmt.Sprintf(", processes lost with their node: %d", w.LostProcesses)
	}
	if w.Interrupted > 0 {
		counts += fmt.Sprintf(", interrupted events: %d", w.Interrupted)
	}
	if w.Lost > 0 {
		counts += fmt.Sprintf(", lost events: %d", w.Lost)
	}
	lines := []terminal.Painted{terminal.Visible(counts)}
	if w.Why == "" {
		return lines
	}
	crash := terminal.Shorten(w.LastUnplannedEnd(), 180)
	if w.RecentCrashes > 0 {
		return append(lines, s.Red(crash))
	}
	return append(lines, terminal.Visible(crash))
}

func recentErrorsOf(bot string, groups []api.ErrorGroup) []api.ErrorGroup {
	return slices.DeleteFunc(slices.Clone(groups), func(g api.ErrorGroup) bool {
		return g.Latest.Bot != bot || time.Since(time.UnixMilli(g.Latest.AtMS)) > recentErrors
	})
}

// errorFacts lists the latest of a bot's recent groups of errors.
func (a viewCommands) errorFacts(groups []api.ErrorGroup) []terminal.Painted {
	if len(groups) == 0 {
		return []terminal.Painted{"errors in the last 24 hours: none"}
	}
	t := &terminal.Table{Widths: make([]int, 4), Right: map[int]bool{1: true}}
	for _, g := range groups[:min(len(groups), shownErrors)] {
		t.Add(g.ID, fmt.Sprintf("%dx", g.Count), terminal.TimeAgo(g.Latest.AtMS), caughtMark(&g)+errorSummary(&g))
	}
	hint := terminal.Visible(a.WithProgramName("`botnode errors ID` shows one with its stack"))
	lines := []terminal.Painted{"errors in the last 24 hours: " + a.Style.Yellow(plural.Of(len(groups), "kind")) +
		"; " + hint}
	for line := range strings.Lines(t.Indent("  ")) {
		lines = append(lines, terminal.Painted(strings.TrimSuffix(line, "\n")))
	}
	return lines
}
