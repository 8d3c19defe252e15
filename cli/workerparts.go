package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
)

// restartPart restarts one part of the worker, and waits for the outcome.
func (a workerCommands) restartPart(ctx context.Context, client *api.Client, name string, wait *time.Duration) error {
	if name == "" {
		return usagef("--part is empty: name a shard, or leave the flag out to restart all parts")
	}
	begun := time.Now()
	asked, err := client.Worker().RestartPart(ctx, name, wait)
	if err != nil {
		return err
	}
	f := follower{printer: a.printer, reached: true}
	progress := restartProgress{printer: a.printer}
	for {
		w, err := askForWorker(ctx, &f, client)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(w.Parts, func(p api.WorkerPart) bool { return p.Name == asked.Part })
		switch {
		case i < 0:
			return fmt.Errorf("%w: the worker no longer has part %s", errs.ErrNotFound, asked.Part)
		case w.Stop != nil:
			return errs.WithHint(errStoppedMeanwhile, hintResume)
		case w.Parts[i].Started >= asked.Version:
			a.printf("the new process of part %s is active on %s after %s\n",
				visible(asked.Part), visible(orDash(w.Parts[i].Where)), durationText(time.Since(begun)))
			return nil
		case w.Parts[i].Failed >= asked.Version:
			err := fmt.Errorf("the new process didn't get ready (on %s)", w.Parts[i].Why)
			return errs.WithHint(err, hintWorkerOutput)
		}
		progress.showWorker(&w)
		if err := pause.For(ctx, restartEvery); err != nil {
			return fmt.Errorf("part %s has no new process yet; its restart continues: %w", asked.Part, err)
		}
	}
}

// partsTable has a row for each part of a worker.
func partsTable(s style, w *api.Worker) *table {
	t := newTable(s, "part", "state", "where", ">release", ">crashes", ">unfinished", ">oldest")
	for _, p := range w.Parts {
		state := s.grade(p.State)
		if p.Canary {
			state += " (canary)"
		}
		oldest := "-"
		if p.Unfinished > 0 {
			oldest = durationText(time.Duration(p.OldestMS) * time.Millisecond)
		}
		t.add(p.Name, state, orDash(p.Where), p.Release, p.Crashes, p.Unfinished, oldest)
	}
	return t
}

// partsText says in one line where the parts of a worker run.
func partsText(w *api.Worker) string {
	var places []string
	names := map[string][]string{}
	for _, p := range w.Parts {
		place := "on " + p.Where
		if p.Where == "" {
			place = p.State
		}
		if names[place] == nil {
			places = append(places, place)
		}
		name := p.Name
		if p.TotalShards != w.Parts[0].TotalShards { // the program is changing its number of shards
			name = fmt.Sprintf("%s of %d", name, p.TotalShards)
		}
		names[place] = append(names[place], name)
	}
	slices.Sort(places)
	for i, place := range places {
		places[i] = strings.Join(names[place], ", ") + " " + place
	}
	return fmt.Sprintf("parts, by their shards of %d: %s", w.Parts[0].TotalShards, strings.Join(places, "; "))
}
