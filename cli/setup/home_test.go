package setup

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/cli/setup/pm2"
	"github.com/botnode/botnode/internal/input/envfile"
)

func placed(placement string) change {
	return func(f *facts) { f.cluster.config.Placement = placement }
}

func beforeFirstDeploy(f *facts) { f.cluster.hasReleases = false }

func beforeFirstStart(f *facts) { f.cluster.served = false }

func withNodeEnv(name, value string) change {
	return func(f *facts) { f.request.Settings = map[string]string{name: value} }
}

func backupPlaced(placement string) change { return func(f *facts) { f.backup.placement = placement } }

func planAfter(members, wanted string, changes []change) *plan {
	f := world(members, wanted)
	for _, alter := range changes {
		alter(f)
	}
	return makePlan(f)
}

func TestHome(t *testing.T) {
	const all = "a b c"
	atA := placed("prefer:a")
	oldIsC := func(f *facts) {
		f.oldAtFrom.machineID = "one"
		f.at("c").machineID = "one"
	}
	for _, tt := range []struct {
		name, members, wanted string
		changes               []change
		sets                  string
		steps                 string // a part of them
	}{
		{name: "the first host", wanted: "b a c", sets: "prefer:b", steps: "home:b deploy"},
		{name: "one host", wanted: "a", sets: "prefer:a"},
		{name: "--from", wanted: all, changes: []change{from("me@b:bot")}, sets: "prefer:b"},
		{name: "--from by an alias", wanted: all, changes: []change{from("old:bot"), oldIsC},
			sets: "prefer:c"},
		{name: "--from outside", wanted: all, changes: []change{from("old:bot")}, sets: "prefer:a"},
		{name: "the user's placement", wanted: all, changes: []change{withNodeEnv(placementVariable, "spread")}},
		{name: "a spread bot", wanted: all, changes: []change{withNodeEnv(partsVariable, "4/12")}},

		{name: "killed before the step", members: all, wanted: all,
			changes: []change{beforeFirstStart, beforeFirstDeploy, placed("spread")}, sets: "prefer:a"},
		{name: "killed after the step", members: all, wanted: "c b a", changes: []change{beforeFirstStart, atA}},
		{name: "turned off after a failed start", members: all, wanted: all,
			changes: []change{beforeFirstStart, placed("spread")}},
		{name: "changed after a failed start", members: all, wanted: all,
			changes: []change{beforeFirstStart, atA, from("b:bot"), remembered("b:bot", false)}},
		{name: "another --from after a failed start", members: all, wanted: all,
			changes: []change{beforeFirstStart, atA, from("b:bot")}, sets: "prefer:b"},
		{name: "removed after a failed start", members: "a", wanted: "b",
			changes: []change{beforeFirstStart, atA, removing("a")}, sets: "prefer:b"},

		{name: "a cluster without one grows and is upgraded", members: "a", wanted: all,
			changes: []change{placed("spread"), ofVersion("a", "0.1.0"), upgrading}},
		{name: "growth", members: "a", wanted: "c b a", changes: []change{atA}},
		{name: "wiped", members: all, wanted: "c b a", changes: []change{atA, wiped("a")}},
		{name: "another host is removed", members: all, wanted: "d b a", changes: []change{atA, removing("c")}},
		{name: "replaced", members: all, wanted: "d b c", changes: []change{atA, removing("a")},
			sets: "prefer:d", steps: "join:d home:d leave:a"},
		{name: "killed after the drop", members: "b c", wanted: "d b c", changes: []change{atA, removing("a")},
			sets: "prefer:d"},
		{name: "a node that is yet to come", members: "b", wanted: "b", changes: []change{atA}},
		{name: "the user's list", members: all, wanted: "d b c",
			changes: []change{placed("prefer:a,c"), removing("a")}},

		{name: "restored in place", wanted: "c b a", changes: []change{restoring, backupPlaced("prefer:a")}},
		{name: "restored without one", wanted: all, changes: []change{restoring, backupPlaced("spread")}},
		{name: "restored elsewhere", wanted: "d", changes: []change{restoring, backupPlaced("prefer:a")},
			sets: "prefer:d", steps: "restore home:d"},
		{name: "killed after the restore", members: "d", wanted: "d", changes: []change{restoring, atA},
			sets: "prefer:d"},
	} {
		p := planAfter(tt.members, tt.wanted, tt.changes)
		sets := ""
		for _, s := range p.steps {
			_, keys, _ := strings.Cut(s.text, "placement=")
			sets += keys
		}
		if sets != tt.sets || !strings.Contains(describe(p), tt.steps) || len(p.problems) > 0 {
			t.Errorf("%s: sets %q, want %q, in %s %v", tt.name, sets, tt.sets, describe(p), p.problems)
		}
	}
}

func TestThePlanWarnsOfLocalAddresses(t *testing.T) {
	inFile := func(f *facts) { f.bot.envFile = envfile.Parse("DB=redis://:hush@localhost\nLOCALHOST=1\n#OLD=::1") }
	inPM2 := func(f *facts) { f.bot.former.app = &pm2.App{Env: map[string]string{"DB": "far", "Q": "/hush.sock"}} }
	inCluster := func(f *facts) { f.cluster.localNames = []string{"DB"} }
	for _, tt := range []struct {
		name, members, wanted string
		changes               []change
		texts                 []string
	}{
		{"three hosts", "", "a b c", []change{inFile, from("b:bot")},
			[]string{" in DB. ", "name only b", "away from b"}},
		{"pm2 overrides .env", "", "a b c", []change{inFile, inPM2}, []string{" in Q. "}},
		{"no such value", "", "a b c", nil, nil},
		{"one host", "", "a", []change{inFile}, nil},
		{"one new host", "", "a", []change{inFile, from("old:bot")}, []string{"move it to a"}},
		{"growth", "a", "b a c", []change{inCluster, placed("prefer:a")}, []string{"name only a"}},
		{"growth without a home", "a", "a b c", []change{inCluster}, []string{"placement=prefer:NODE"}},
		{"the home goes", "a b", "b", []change{inCluster, placed("prefer:a"), removing("a")},
			[]string{"move it to b"}},
		{"no change", "a b c", "a b c", []change{inFile, inCluster}, nil},
	} {
		p := planAfter(tt.members, tt.wanted, tt.changes)
		got := fmt.Sprint(p.warnings)
		lacksText := slices.ContainsFunc(tt.texts, func(text string) bool { return !strings.Contains(got, text) })
		if lacksText || strings.Contains(got, "hush") || tt.texts == nil && len(p.warnings) > 0 {
			t.Errorf("%s: the warnings are %s, want %q", tt.name, got, tt.texts)
		}
	}
}
