package inspect

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/terminal"
)

// partsTable has a row for each part of a worker.
func partsTable(s terminal.Style, w *api.Worker) *terminal.Table {
	t := terminal.NewTable(s, "part", "state", "where", ">release", ">crashes", ">unfinished", ">oldest")
	for _, p := range w.Parts {
		state := s.Grade(p.State)
		if p.Canary {
			state += " (canary)"
		}
		oldest := "-"
		if p.Unfinished > 0 {
			oldest = terminal.DurationText(time.Duration(p.OldestMS) * time.Millisecond)
		}
		t.Add(p.Name, state, terminal.OrDash(p.Where), p.Release, p.Crashes, p.Unfinished, oldest)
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
