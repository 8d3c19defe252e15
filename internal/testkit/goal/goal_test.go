package goal

import (
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"
)

// The figures go through the real output of a test, in a process of its own.
func TestFiguresAreJudgedByTheirMediansAndFailNoTest(t *testing.T) {
	const variable = "GOAL_TEST_REPORTS"
	const ms = time.Millisecond
	if os.Getenv(variable) != "" {
		samples := []time.Duration{9000 * ms, 1 * ms, 55 * ms}
		AtMost(t, `a "view"`, 55*ms, samples, nil)
		AtMost(t, "a view", 54*ms, samples, []time.Duration{2000 * ms})
		AddsAtMost(t, "an answer", 3*ms, samples, []time.Duration{56 * ms})
		AddsAtMost(t, "an answer", 3*ms, samples, []time.Duration{51 * ms})
		TimesAtMost(t, "CPU", 1.1, []Cores{0.1}, []Cores{0.2})
		TimesAtMost(t, "CPU", 1.1, []Cores{0.3}, []Cores{0.2})
		return
	}
	t.Setenv(variable, "1")
	out, err := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run", t.Name()).CombinedOutput()
	want := []Figure{
		{t.Name(), `a "view"`, "55.0 ms", "", "", "55.0 ms", true},
		{t.Name(), "a view", "55.0 ms", "2.00 s", "", "54.0 ms", false},
		{t.Name(), "an answer", "55.0 ms", "56.0 ms", "-1.0 ms", "+3.0 ms", true},
		{t.Name(), "an answer", "55.0 ms", "51.0 ms", "+4.0 ms", "+3.0 ms", false},
		{t.Name(), "CPU", "10.00 % of a core", "20.00 % of a core", "0.50 times", "1.1 times", true},
		{t.Name(), "CPU", "30.00 % of a core", "20.00 % of a core", "1.50 times", "1.1 times", false},
	}
	if got := Parse(string(out)); err != nil || !slices.Equal(got, want) {
		t.Errorf("%v; got %+v from:\n%s", err, got, out)
	}
}
