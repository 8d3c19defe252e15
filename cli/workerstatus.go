package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/diagnostics/redact"
)

func (a workerCommands) show(w api.Worker) {
	a.printf("%s", workerTable(a.style, &w))
	for _, line := range workerFacts(a.style, &w) {
		a.printf("%s\n", line)
	}
	if len(w.Parts) > 0 {
		a.printf("\n%s", partsTable(a.style, &w))
	}
	a.showProcesses(&w)
	for _, c := range w.Copies {
		if c.Lingers != "" {
			a.printf("%s lingers for %s; `botnode worker end-lingering` ends it\n", visible(c.ID), visible(c.Lingers))
		}
	}
	able, unable := workerOffers(&w)
	a.printf("\na new worker process can start on: %s\n", visible(orDash(strings.Join(able, ", "))))
	for _, why := range unable {
		a.printf("  not on %s\n", visible(why))
	}
	if w.Overlap != "" {
		a.printf("at a deploy, %s\n", overlapText(&w))
	}
	a.printf("\nlisteners that ended with an error: %d\nevents that timed out:              %d\n", w.Thrown, w.TimedOut)
	a.printf("requests after the event finished:  %d\ninteractions too old to answer:     %d\n", w.Late, w.Stale)
	a.printf("interactions that botnode deferred: %d\n", w.Deferred)
	a.printf("events that were interrupted:       %d\n", w.Interrupted)
	a.printf("missed while away (worker_replay):  %d\n", w.Superseded)
	a.printf("processes lost with their node:     %d\n", w.LostProcesses)
	if w.Why != "" {
		a.printf("%s\n", visible(w.LastUnplannedEnd()))
	}
	if strings.Contains(w.Why, redact.Hidden) {
		a.warnf(hintHidden + "\n")
	}
}

func (a workerCommands) showProcesses(w *api.Worker) {
	started := slices.DeleteFunc(slices.Clone(w.Copies), func(c api.WorkerCopy) bool {
		isInTableOfParts := c.Part != "" && c.State == "active"
		return c.State == "offered" || isInTableOfParts
	})
	if len(started) == 0 {
		return
	}
	columns := []string{"process", "state", "where", "node"}
	if slices.ContainsFunc(started, func(c api.WorkerCopy) bool { return c.Release != 0 }) {
		columns = append(columns, ">release", "commit")
	}
	t := newTable(a.style, columns...)
	for _, c := range started {
		cells := []any{c.ID, copyState(a.style, c), c.Where, c.Node, c.Release, orDash(c.Commit)}
		t.add(cells[:len(columns)]...)
	}
	a.printf("\n%s", t)
}

// workerOffers lists where a new process can start, and where it can't, with the reason.
func workerOffers(w *api.Worker) (able, unable []string) {
	for _, c := range w.Copies {
		if c.Obstacle != "" {
			unable = append(unable, c.Where+": "+c.ObstacleWhy)
		} else if c.State == "offered" {
			able = append(able, c.Where)
		}
	}
	slices.Sort(able)
	slices.Sort(unable)
	return slices.Compact(able), slices.Compact(unable)
}

// whyNoStart explains why no process of the worker will start until an operator acts. It returns "" if a process may
// still start by itself.
func whyNoStart(w *api.Worker) string {
	able, unable := workerOffers(w)
	coming := slices.ContainsFunc(w.Copies, func(c api.WorkerCopy) bool {
		starting := c.State == "starting" || c.State == "ready"
		aboutToServe := starting && !c.Standby
		return c.Obstacle == api.WorkerInstalling || c.Crashed || aboutToServe
	})
	switch {
	case len(w.Copies) == 0:
		return "no node or `botnode run` process is available to run the worker"
	case coming || len(able) > 0 || len(unable) == 0:
		return ""
	}
	return "no node can start the worker (" + strings.Join(unable, "; ") + ")"
}

// workerFacts has a line for each release that matters now, for a restart that is under way, for a backlog, and for
// the files.
func workerFacts(s style, w *api.Worker) (lines []painted) {
	lines = stopLines(s, w)
	for _, r := range []*api.WorkerRelease{w.Release, w.NextRelease} {
		if r != nil {
			lines = append(lines, visible(r.String()+": "+r.State))
		}
	}
	if w.Release != nil && w.NoFallback != "" {
		lines = append(lines, s.yellow(w.Release.String()+" can't be rolled back by itself: "+w.NoFallback))
	}
	if r := w.RolledBack; r != nil {
		lines = append(lines, s.yellow(r.String()+": "+r.State+", rolled back"))
	}
	if len(w.Parts) > 0 {
		lines = append(lines, visible(partsText(w)))
	}
	if w.NotSpread != "" {
		lines = append(lines, s.yellow("worker_parts is set, but all parts run on one node: "+w.NotSpread))
	}
	if step := w.Restart; step != nil {
		lines = append(lines, painted(stepText(step)))
	}
	lines = append(lines, autoRestartLines(w)...)
	if waiting := time.Duration(w.WaitingMS) * time.Millisecond; w.State == api.WorkerActive && waiting >= time.Second {
		lines = append(lines, s.yellow("the bot is "+durationText(waiting)+" behind its events"))
	}
	f := w.Files
	if f == nil {
		return lines
	}
	if f.Unreplicated != "" {
		return append(lines, s.red("files: NOT REPLICATED, only on "+f.Node+": "+f.Unreplicated))
	}
	text := fmt.Sprintf("files: %s in %s, replicated", bytesText(uint64(f.Bytes)), plural.Of(f.Count, "file"))
	if len(f.Paths) > 0 {
		text += " (" + strings.Join(f.Paths, ", ") + leftOutText(f.LeftOut) + ")"
	}
	if len(f.NewPaths) > 0 {
		text += "; not yet: " + strings.Join(f.NewPaths, ", ")
	}
	return append(lines, visible(text))
}

// autoRestartLines say when a setting restarts the worker, and why one last did.
func autoRestartLines(w *api.Worker) (lines []painted) {
	when := func(ms int64) string { return time.UnixMilli(ms).Format("2006-01-02 15:04 MST") }
	if w.MaxMemoryBytes > 0 {
		lines = append(lines, visible("memory limit: "+bytesText(uint64(w.MaxMemoryBytes))))
	}
	if w.NextRestartMS != 0 && w.Stop == nil {
		lines = append(lines, visible("next scheduled restart: "+when(w.NextRestartMS)))
	}
	if last := w.LastAutoRestart; last != nil {
		lines = append(lines, visible("last automatic restart: "+when(last.AtMS)+", because "+last.Why))
	}
	return lines
}

func copyState(s style, c api.WorkerCopy) painted {
	if c.Part != "" {
		part := c.Part
		c.Part = ""
		return copyState(s, c) + visible(", part "+part)
	}
	switch {
	case c.Crashed:
		return s.red("crashed")
	case c.Lingers != "":
		return s.grade(c.State) + " (lingering)"
	case c.Standby:
		return s.grade(c.State) + " (standby)"
	}
	return s.grade(c.State)
}

func workerTable(s style, w *api.Worker) *table {
	t := newTable(s, "bot", "state", "where", "standby", ">restarts", ">crashes", ">unfinished", ">oldest", ">lost")
	var standbys []string
	for _, c := range w.Copies {
		if c.Standby && c.State == "ready" {
			standbys = append(standbys, c.Where)
		}
	}
	oldest := "-"
	if w.Unfinished > 0 {
		oldest = durationText(time.Duration(w.OldestMS) * time.Millisecond)
	}
	t.add(w.Bot, s.grade(w.State), orDash(w.Where), orDash(strings.Join(standbys, ", ")),
		w.Version, w.Crashes, w.Unfinished, oldest, w.Lost)
	return t
}

// noActiveWorker is the condition of `wait --for worker`.
func noActiveWorker(st *api.Status) string {
	missing := "no bot has a worker"
	for _, b := range st.Bots {
		if b.Worker == nil {
			continue
		}
		switch {
		case b.Worker.State != api.WorkerActive:
			return whyInactive(b.Worker)
		case slices.ContainsFunc(st.Nodes, func(n api.Node) bool { return n.ID == b.Worker.Node && !n.Alive }):
			return "the worker of bot " + b.Name + " was on " + b.Worker.Node + ", which doesn't answer"
		case b.Worker.Restart != nil:
			return "a restart of bot " + b.Name + " is " + stepText(b.Worker.Restart)
		default:
			missing = ""
		}
	}
	if missing == "" && st.Health == "down" {
		return "the cluster is down"
	}
	return missing
}

func whyInactive(w *api.Worker) string {
	text := "the worker of bot " + w.Bot + " is " + w.State
	if w.Stop != nil {
		return text + "; " + hintResume
	}
	if w.State == api.WorkerWaiting && w.NextRelease == nil {
		return text + " for its first `botnode deploy`"
	}
	if w.Unserved != "" {
		text += "; shards " + w.Unserved + " have no active process"
	}
	if _, unable := workerOffers(w); len(unable) > 0 {
		text += "; it can't start on " + strings.Join(unable, "; nor on ")
	}
	if w.RecentCrashes > 0 {
		text += "; " + w.LastUnplannedEnd()
	}
	return text
}
