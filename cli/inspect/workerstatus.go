package inspect

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/diagnostics/redact"
)

// ShowWorkerStatus prints what `botnode worker status` shows.
func ShowWorkerStatus(a *remote.Caller, w api.Worker) {
	a.Printf("%s", workerTable(a.Style, &w))
	for _, line := range workerFacts(a.Style, &w) {
		a.Printf("%s\n", line)
	}
	if len(w.Parts) > 0 {
		a.Printf("\n%s", partsTable(a.Style, &w))
	}
	showProcesses(a, &w)
	for _, c := range w.Copies {
		if c.Lingers != "" {
			a.Printf("%s lingers for %s; `botnode worker end-lingering` ends it\n", terminal.Visible(c.ID),
				terminal.Visible(c.Lingers))
		}
	}
	able, unable := workerOffers(&w)
	a.Printf("\na new worker process can start on: %s\n", terminal.Visible(terminal.OrDash(strings.Join(able, ", "))))
	for _, why := range unable {
		a.Printf("  not on %s\n", terminal.Visible(why))
	}
	if w.Overlap != "" {
		a.Printf("at a deploy, %s\n", overlapText(&w))
	}
	a.Printf("\nlisteners that ended with an error: %d\nevents that timed out:              %d\n", w.Thrown, w.TimedOut)
	a.Printf("requests after the event finished:  %d\ninteractions too old to answer:     %d\n", w.Late, w.Stale)
	a.Printf("interactions that botnode deferred: %d\n", w.Deferred)
	a.Printf("events that were interrupted:       %d\n", w.Interrupted)
	a.Printf("missed while away (worker_replay):  %d\n", w.Superseded)
	a.Printf("processes lost with their node:     %d\n", w.LostProcesses)
	if w.Why != "" {
		a.Printf("%s\n", terminal.Visible(w.LastUnplannedEnd()))
	}
	if strings.Contains(w.Why, redact.Hidden) {
		a.Warnf(terminal.HintHidden + "\n")
	}
}

func showProcesses(a *remote.Caller, w *api.Worker) {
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
	t := terminal.NewTable(a.Style, columns...)
	for _, c := range started {
		cells := []any{c.ID, copyState(a.Style, c), c.Where, c.Node, c.Release, terminal.OrDash(c.Commit)}
		t.Add(cells[:len(columns)]...)
	}
	a.Printf("\n%s", t)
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

// WhyNoStart explains why no process of the worker will start until an operator acts. It returns "" if a process may
// still start by itself.
func WhyNoStart(w *api.Worker) string {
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
func workerFacts(s terminal.Style, w *api.Worker) (lines []terminal.Painted) {
	lines = stopLines(s, w)
	for _, r := range []*api.WorkerRelease{w.Release, w.NextRelease} {
		if r != nil {
			lines = append(lines, terminal.Visible(r.String()+": "+r.State))
		}
	}
	if w.Release != nil && w.NoFallback != "" {
		lines = append(lines, s.Yellow(w.Release.String()+" can't be rolled back by itself: "+w.NoFallback))
	}
	if r := w.RolledBack; r != nil {
		lines = append(lines, s.Yellow(r.String()+": "+r.State+", rolled back"))
	}
	if len(w.Parts) > 0 {
		lines = append(lines, terminal.Visible(partsText(w)))
	}
	if w.NotSpread != "" {
		lines = append(lines, s.Yellow("worker_parts is set, but all parts run on one node: "+w.NotSpread))
	}
	if step := w.Restart; step != nil {
		lines = append(lines, terminal.Painted(stepText(step)))
	}
	lines = append(lines, autoRestartLines(w)...)
	if waiting := time.Duration(w.WaitingMS) * time.Millisecond; w.State == api.WorkerActive && waiting >= time.Second {
		lines = append(lines, s.Yellow("the bot is "+terminal.DurationText(waiting)+" behind its events"))
	}
	f := w.Files
	if f == nil {
		return lines
	}
	if f.Unreplicated != "" {
		return append(lines, s.Red("files: NOT REPLICATED, only on "+f.Node+": "+f.Unreplicated))
	}
	text := fmt.Sprintf("files: %s in %s, replicated", terminal.BytesText(uint64(f.Bytes)), plural.Of(f.Count, "file"))
	if len(f.Paths) > 0 {
		text += " (" + strings.Join(f.Paths, ", ") + LeftOutText(f.LeftOut) + ")"
	}
	if len(f.NewPaths) > 0 {
		text += "; not yet: " + strings.Join(f.NewPaths, ", ")
	}
	return append(lines, terminal.Visible(text))
}

// autoRestartLines say when a setting restarts the worker, and why one last did.
func autoRestartLines(w *api.Worker) (lines []terminal.Painted) {
	when := func(ms int64) string { return time.UnixMilli(ms).Format("2006-01-02 15:04 MST") }
	if w.MaxMemoryBytes > 0 {
		lines = append(lines, terminal.Visible("memory limit: "+terminal.BytesText(uint64(w.MaxMemoryBytes))))
	}
	if w.NextRestartMS != 0 && w.Stop == nil {
		lines = append(lines, terminal.Visible("next scheduled restart: "+when(w.NextRestartMS)))
	}
	if last := w.LastAutoRestart; last != nil {
		lines = append(lines, terminal.Visible("last automatic restart: "+when(last.AtMS)+", because "+last.Why))
	}
	return lines
}

func copyState(s terminal.Style, c api.WorkerCopy) terminal.Painted {
	if c.Part != "" {
		part := c.Part
		c.Part = ""
		return copyState(s, c) + terminal.Visible(", part "+part)
	}
	switch {
	case c.Crashed:
		return s.Red("crashed")
	case c.Lingers != "":
		return s.Grade(c.State) + " (lingering)"
	case c.Standby:
		return s.Grade(c.State) + " (standby)"
	}
	return s.Grade(c.State)
}

func workerTable(s terminal.Style, w *api.Worker) *terminal.Table {
	t := terminal.NewTable(s, "bot", "state", "where", "standby", ">restarts", ">crashes", ">unfinished", ">oldest",
		">lost")
	var standbys []string
	for _, c := range w.Copies {
		if c.Standby && c.State == "ready" {
			standbys = append(standbys, c.Where)
		}
	}
	oldest := "-"
	if w.Unfinished > 0 {
		oldest = terminal.DurationText(time.Duration(w.OldestMS) * time.Millisecond)
	}
	t.Add(w.Bot, s.Grade(w.State), terminal.OrDash(w.Where), terminal.OrDash(strings.Join(standbys, ", ")),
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
		return text + "; " + HintResume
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

// LeftOutText returns what follows a list of replicated paths.
func LeftOutText(leftOut []string) string {
	if len(leftOut) == 0 {
		return ""
	}
	return "; left out: " + strings.Join(leftOut, ", ")
}

// stepText says how far a restart has got.
func stepText(step *api.RestartStep) string {
	if step.Parts == 0 {
		return processStepText(step)
	}
	text := fmt.Sprintf("%d of %d parts are done", step.Done, step.Parts)
	switch {
	case step.Step == api.StepRolling:
		return text
	case step.Part == "":
		return text + "; the manager: " + processStepText(step)
	}
	return text + "; part " + string(terminal.Visible(step.Part)) + ": " + processStepText(step)
}

// HintResume is the hint for a worker that an operator has stopped.
const HintResume = "`botnode resume` starts it"

// WaitingEvents estimates how many of a stopped worker's unfinished events it will run. The commands that have got
// the notice count as unfinished until the worker passes over them.
func WaitingEvents(w *api.Worker) uint64 { return w.Unfinished - min(w.Stop.Notices, w.Unfinished) }

// StoppedFor says how long a worker has been stopped.
func StoppedFor(stop *api.WorkerStop) string {
	return terminal.DurationText(max(0, time.Since(time.UnixMilli(stop.SinceMS))))
}

// stopLines say since when a worker is stopped, and what that means. There are none if it isn't stopped.
func stopLines(s terminal.Style, w *api.Worker) []terminal.Painted {
	stop := w.Stop
	if stop == nil {
		return nil
	}
	text := "stopped " + StoppedFor(stop) + " ago"
	if stop.By != "" {
		text += " by " + stop.By
	}
	if stop.Ending {
		text += ", and its process is still ending"
	}
	return append([]terminal.Painted{terminal.Visible(text + "; " + HintResume)}, StopEffects(s, w)...)
}

// StopEffects say what becomes of a stopped worker's commands and events.
func StopEffects(s terminal.Style, w *api.Worker) []terminal.Painted {
	stop := w.Stop
	lines := []terminal.Painted{
		terminal.Visible(fmt.Sprintf("commands aren't run, and get the notice %q (%d so far)", stop.Notice,
			stop.Notices)),
	}
	if stop.DropsEvents {
		return append(lines, "other events are dropped")
	}
	if !w.ReplaysAll {
		return append(lines, terminal.Visible("other events are "+SkippedText(w)))
	}
	lines = append(lines,
		terminal.Visible(fmt.Sprintf("other events wait (%d so far, %s); the newest are kept, up to %s or %s",
			WaitingEvents(w), terminal.BytesText(uint64(stop.QueueBytes)),
			terminal.DurationText(time.Duration(stop.LimitMS)*time.Millisecond),
			terminal.BytesText(uint64(stop.LimitBytes)))))
	if stop.Lost > 0 {
		lines = append(lines, s.Yellow(fmt.Sprintf(
			"%d older events are lost; to keep more, raise the settings catch_up_time and catch_up_bytes", stop.Lost)))
	}
	return lines
}

// overlapText says how the worker's process is replaced, and why.
func overlapText(w *api.Worker) string {
	how := "the old and the new process overlap"
	switch w.Overlap {
	case api.OverlapNone:
		how = "the old process exits before the new one starts; in between, " + AbsenceText(w)
	case api.OverlapStart:
		how = "the new process starts at once, and takes over when the old one has exited"
	}
	text := fmt.Sprintf("%s (overlap: %s): %s", how, w.Overlap, terminal.Visible(w.OverlapWhy))
	if w.OverlapUnsafe != "" {
		text += "\n" + unsafeOverlapText(w.OverlapUnsafe)
	}
	if w.Handover != "" {
		text += "\nits periodic jobs and ports stop when the new process starts: " +
			string(terminal.Visible(w.Handover))
	}
	return text
}
