package setup

import (
	"fmt"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/pack"
)

func TestTheStepsBeforeAndAfterAMove(t *testing.T) {
	runs := on("a", func(m *machine) { m.rivals = []rival{{pid: "7", folder: "/srv/bot"}} })
	installed := func(f *facts) {
		f.cluster.served = false
		f.cluster.config.Shards = noShards
		f.isTokenKnown = true
		f.cluster.config.Placement = "prefer:a"
		workerIn(&f.cluster.status).Stop = &api.WorkerStop{Notice: moveNotice}
		f.known.InstalledInAdvance = f.sumOfDeploy(f.releaseID)
	}
	edited := func(name string) change {
		return func(f *facts) { f.bot.packed.Set = fileset.Set{}.With(fileset.Changes{name: {Path: name}}) }
	}
	named := func(path string, replicated ...string) change {
		return func(f *facts) {
			f.bot.named = []string{path}
			f.paths = replicated
		}
	}
	const rest = "resume backup verify"
	for name, tt := range map[string]struct {
		members string
		changes []change
		want    string // the steps, or a part of the problem that keeps them from being taken
	}{
		"the old bot runs": {"", []change{runs}, "install:a create:a offline token remember data home:a advance"},
		"it still runs":    {"a", []change{installed, runs}, ""},
		"it is off":        {"a", []change{installed}, "data " + rest},
		"newer data":       {"a", []change{installed, edited("data/x")}, "data " + rest},
		"newer code":       {"a", []change{installed, edited("bot.js")}, "data advance " + rest},
		"another's deploy": {"a", []change{installed, func(f *facts) { f.releaseID++ }}, "data advance " + rest},
		"the cluster could answer": {
			"a", []change{installed, runs, func(f *facts) { f.cluster.config.Shards = "auto" }}, "still runs",
		},
		"too much data": {
			"", []change{runs, func(f *facts) { f.bot.files[0].size = fileset.MaxBytes + 1 }}, "exceed the limit",
		},
		"a later fetch":   {"a", []change{from("."), remembered(".", false), named("data")}, "fetch backup verify"},
		"a repeat":        {"a", []change{from("."), remembered(".", false), named("data", "data")}, "backup verify"},
		"it lacks --from": {"a", []change{remembered("old:bot", false), named("data")}, "--from old:bot --files"},
		"a wrong path":    {"a", []change{from("."), named("typo")}, "has no typo"},
	} {
		f := world(tt.members, "a")
		f.bot.packed = &pack.Packed{}
		for _, alter := range tt.changes {
			alter(f)
		}
		p := makePlan(f)
		if p.obstacles() > 0 {
			if got := fmt.Sprint(p.problems); tt.want == "" || !strings.Contains(got, tt.want) {
				t.Errorf("%s: the problems are %s, want %q", name, got, tt.want)
			}
		} else if got := describe(p); got != tt.want {
			t.Errorf("%s: the steps are %q, want %q", name, got, tt.want)
		}
	}
}
