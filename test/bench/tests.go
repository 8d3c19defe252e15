//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	testgoal "github.com/botnode/botnode/internal/testkit/goal"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

// measuringTest is a test that reports figures by package goal. Each is a part of the benchmark.
type measuringTest struct {
	part    string
	command []string
}

func workerTest(part, pattern string, flags ...string) measuringTest {
	command := []string{"test/workers/run", "-v", "-parallel", "1", "-times", "3", "-run", pattern}
	return measuringTest{part, append(command, flags...)}
}

func packageTest(part, pattern, pkg string) measuringTest {
	return measuringTest{part, []string{"go", "test", "-v", "-count=1", "-run", pattern, pkg}}
}

func browserTest(part, pattern string) measuringTest {
	return measuringTest{part, []string{"go", "-C", "test/browser", "test", "-v", "-count=1", "-run", pattern, "."}}
}

var measuringTests = []measuringTest{
	workerTest("overhead", "^TestOverhead$"),
	workerTest("running-once", "^TestCostOfRunningOnce$"),
	workerTest("worker-kill", "^TestRestartAfterAKill$"),
	workerTest("standby", "^TestCommands$//default"),
	workerTest("first-answer", "^TestTimersDontDelayTheFirstAnswer$"),
	workerTest("backlog", "^TestNoWorseWithADatabase$", "-stops", "catch-up"),
	workerTest("busy", "^TestBusyBotCatchesUp$"),
	workerTest("silent-node", "^TestRunLeavesASilentNode$/default"),
	workerTest("files", "^TestFilesOverhead$"),
	workerTest("history", "^TestCostOfTheHistory$"),
	packageTest("history-day", "^TestReadingADay$", "./internal/workerfiles/versions"),
	workerTest("growth", "^TestGrownBot$"),
	workerTest("files-get", "^TestGetOfManyFiles$"),
	workerTest("deploy", "^TestDeployOfOneFileIsQuick$"),
	workerTest("large-deploy", "^TestDeployOfOneAmongManyFiles$"),
	workerTest("rollback", "^TestRollbackOfASilentRelease$"),
	workerTest("spread", "^TestSpreadBot$/default/ShardingManager",
		"-stops", "kill-part,kill-manager,kill-node,cut-node"),
	workerTest("route", "^TestCallsAcrossShardsSurviveABrokenRoute$"),
	browserTest("console", "^TestLarge$"),
	browserTest("search", "^TestOpenSearch$"),
}

// testParts returns the names of the measuring tests' parts, with commas between them.
func testParts() string {
	var names []string
	for _, m := range measuringTests {
		names = append(names, m.part)
	}
	return strings.Join(names, ",")
}

// run returns the figures of the test when its nodes are the given binary, also if the test fails.
func (m measuringTest) run(ctx context.Context, binary string) ([]testgoal.Figure, error) {
	binary, err := filepath.Abs(binary)
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, m.command[0], m.command[1:]...)
	cmd.Env = append(os.Environ(), testproc.BinaryVariable+"="+binary)
	out, err := cmd.CombinedOutput()
	figures := testgoal.Parse(string(out))
	switch {
	case err != nil:
		return figures, fmt.Errorf("%w:\n%s", err, out)
	case len(figures) > 0:
		return figures, nil
	case strings.Contains(string(out), "--- SKIP"):
		return nil, fmt.Errorf("the test is %w:\n%s", errMissing, out)
	}
	return nil, fmt.Errorf("%s has reported no figure:\n%s", cmd, out)
}

// testGoals is the table of the measuring tests' figures.
type testGoals struct{ rows [][]string }

// measure runs a test with this checkout's binary, and at once again with that of the last release.
func (g *testGoals) measure(ctx context.Context, m measuringTest) (err error) {
	binary := stockBinary
	if binary == "" {
		if binary, err = build(ctx, ".", "./cmd/botnode"); err != nil {
			return err
		}
	}
	released, releaseErr := buildLastRelease(ctx)
	now, err := m.run(ctx, binary)
	if len(now) == 0 {
		return err
	}
	var before []testgoal.Figure
	if releaseErr == nil {
		before, releaseErr = m.run(ctx, released)
	}
	if releaseErr != nil && !errors.Is(ctx.Err(), context.Canceled) { // a test may ask for more than a release did
		fmt.Fprintf(os.Stderr, "  with the last release: %v\n", releaseErr)
	}
	for _, f := range now {
		cells := cellsOf(f, before)
		g.rows = append(g.rows, cells)
		fmt.Fprintln(os.Stderr, " ", strings.Join(cells, " | "))
	}
	return err
}

// cellsOf returns a figure's row. Of the last release it has the figure that the goal is about.
func cellsOf(f testgoal.Figure, released []testgoal.Figure) []string {
	before := "not measured"
	isSame := func(other testgoal.Figure) bool { return other.Test == f.Test && other.What == f.What }
	if i := slices.IndexFunc(released, isSame); i >= 0 {
		before = cmp.Or(released[i].Compared, released[i].Median)
	}
	test := strings.TrimPrefix(f.Test, "Test")
	return []string{test, f.What, f.Median, f.Control, f.Compared, before, f.Goal, metCell(f.IsMet)}
}

func (g *testGoals) print(to io.Writer) {
	markdown(to, []string{"test", "what", "median", "control", "compared", "last release", "goal", "met"}, g.rows)
}
