package guards

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// searchPackage has the search for faults by seed.
const searchPackage = "test/chaos"

// searchedGuard is a guard whose absence the search has to find.
type searchedGuard struct {
	guard     string
	flags     string // of the search; "" for all kinds of fault
	seeds     int    // how many it may take
	violation string // a regular expression for what it has to report
}

var searchedGuards = []searchedGuard{
	{"later/step-names", "", 10, `its receipt is shown 0 times`},
	{"later/step-answer", "", 100, `/draw \d+ .*(answer is shown|0 follow-ups|0 answers)`},
	{"chain/content", "-chaos.kinds kill,net", 50, `have the same number|tickets are drawn, and counted as`},
	{"expiry/refused", "-chaos.kinds net-all,dc-outage,kill-all", 20, `began .* after its user's action`},
	{"expiry/stall", "-chaos.kinds net-leader,net-owner,net-in,net-out,net-split", 100, `and has committed`},
	{"restore/drafts", "-chaos.kinds op-restore-idle -chaos.overlap 0 -chaos.time 15s", 400, `not everything is handled`},
	{"files/hold-request", "", 200, `started without|the file lacks it`},
	{"workers/last-ack", "", 100, `has begun twice`},
	{"absences/muted", "-chaos.kinds worker-slow", 10, `it came during an absence, and has run`},
	{"absences/outcome", "-chaos.kinds rest-down,worker-slow", 30, `saw it fail at .*, and its listener began`},
	{"uptime/slow-disk", "-chaos.kinds sick-disk", 20, `sick-disk from .* were answered late`},
	{"install/members", "-chaos.kinds op-forget-slow,member-demote,kill-unheard", 200, `members differ`},
}

// TestSearchFindsMissingGuards takes out one guard at a time, and runs seeds of the search until one reports it. That
// shows that the search reaches the guard's situation, and that its judge sees the harm.
func TestSearchFindsMissingGuards(t *testing.T) {
	all := table()
	var guards []guard
	for _, s := range searchedGuards {
		i := slices.IndexFunc(all, func(g guard) bool { return g.name == s.guard })
		if i < 0 {
			t.Fatalf("the table has no guard %s", s.guard)
		}
		g := all[i]
		g.pkg = searchPackage
		guards = append(guards, g)
	}
	if !strings.Contains(flag.Lookup("test.run").Value.String(), "TestSearchFinds") {
		t.Skip("long form: hundreds of seeds, by `.ci/scheduled searched-guards`")
	}
	b, err := buildTests(t, guards)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range searchedGuards {
		t.Run(strings.ReplaceAll(s.guard, "/", "-"), func(t *testing.T) {
			t.Parallel()
			violation := regexp.MustCompile(`VIOLATION .*(` + s.violation + `).*`)
			for seed := 1; seed <= s.seeds; seed++ {
				if found := violation.FindString(b.search(t, s, seed)); found != "" {
					t.Logf("seed %d: %.200s", seed, found)
					return
				}
			}
			t.Errorf("none of %d seeds finds it", s.seeds)
		})
	}
}

// search returns what one seed prints without the guard.
func (b *built) search(t *testing.T, s searchedGuard, seed int) string {
	t.Helper()
	args := []string{"-test.v", "-test.run", "^TestSearch$", "-seed", fmt.Sprint(seed)}
	binary := filepath.Join(b.dirs[searchPackage], "chaos.test")
	cmd := exec.CommandContext(t.Context(), binary, append(args, strings.Fields(s.flags)...)...)
	cmd.Dir = filepath.Join(root, searchPackage)
	cmd.Env = append(os.Environ(), switchVar+"="+s.guard, "GOMAXPROCS=1", "BOTNODE_LOGS="+t.TempDir())
	out, err := cmd.CombinedOutput()
	if err != nil && !strings.Contains(string(out), "VIOLATION") {
		t.Fatalf("seed %d has ended without a violation: %v\n%s", seed, err, tail(string(out)))
	}
	return string(out)
}
