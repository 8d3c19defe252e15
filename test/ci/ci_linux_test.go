package ci

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// repository makes a repository with the scripts and a few packages. Its apt-get installs nothing, and exits with $APT.
const repository = `
mkdir -p fsm/testdata/old worker/addon/discordjs worker/addon/discordpy test/scenario docs stubs
touch bot.go fsm/a.go fsm/b.go fsm/testdata/old/a.go worker/addon/addon.go docs/a.md
echo 'func TestOld(t *testing.T) {' >test/scenario/old_test.go
printf '#!/bin/sh\nexit $APT\n' >stubs/apt-get
chmod +x stubs/apt-get
PATH=$PWD/stubs:$PATH
git init --quiet
commit() { git add . && git -c user.name=test -c user.email= commit --quiet --message change; }
commit
`

// run returns the output and the exit code of a script in a new repository.
func run(t *testing.T, script string) (string, int) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "bash", "-ec", repository+script)
	cmd.Dir = t.TempDir()
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	if err := os.CopyFS(filepath.Join(cmd.Dir, ".ci"), os.DirFS("../../.ci")); err != nil {
		t.Fatal(err)
	}
	out, err := cmd.CombinedOutput()
	if _, hasExited := errors.AsType[*exec.ExitError](err); err != nil && !hasExited {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

func TestCheckRunsWhatAChangeTouches(t *testing.T) {
	const onlyPrintSteps = `echo 'step() { echo "step $*;"; }' >>.ci/steps; commit; `
	for _, c := range []struct{ change, want, unwanted string }{
		{"echo >fsm/a.go", "PACKAGES=./fsm;", "step addon"},
		{"echo >fsm/new.go", "lint-go ./fsm;", "step lint-js"},
		{"rm fsm/a.go", "PACKAGES=./fsm;", "step addon"},
		{"rm -r fsm", "step build", "./fsm"},
		{"git mv fsm/a.go a.go", "PACKAGES=. ./fsm;", "step addon"},
		{"echo >fsm/testdata/old/a.go", "PACKAGES=./fsm;", "testdata"},
		{"echo >fsm/a.go; commit", "PACKAGES=./fsm;", "step addon"},
		{"echo >fsm/a.go; commit; echo >bot.go", "PACKAGES=.;", "./fsm"},
		{"echo >fsm/a.go; commit; echo >bot.go; export BASE=HEAD~", "PACKAGES=. ./fsm;", "step addon"},
		{"export BASE=typo", `unknown commit "typo"`, "step layout"},
		{"echo >docs/a.md; echo >README.md", "step layout", "step test"},
		{"echo >'worker/addon/discordjs/ä b.cjs'", "step addon-discordjs", "discordpy"},
		{"echo >worker/addon/discordpy/a.py", "step addon-discordpy", "discordjs"},
		{"echo >stubs/script", "step lint-shell", "step test"},
		{"echo 'func TestNew(t *testing.T) {' >test/scenario/new_test.go", "-run ^(TestNew)$", "TestOld"},
		{"echo >test/scenario/helper_test.go", "test/scenario (no changed file has a test)", "all passed"},
		{"echo >test/scenario/source.go", "-run ^(.*)$", "no changed file"},
	} {
		out, _ := run(t, onlyPrintSteps+c.change+"; .ci/check")
		if !strings.Contains(out, c.want) || strings.Contains(out, c.unwanted) {
			t.Errorf("after `%s`: want %q and no %q in:\n%s", c.change, c.want, c.unwanted, out)
		}
	}
}

func TestNothingIsLeftOutInSilence(t *testing.T) {
	const cannotRun = `step live 60 sh -c "exit 77"`
	const failsWithAReason = `step test 60 sh -c "echo --- FAIL: A; echo why; false"`
	for _, c := range []struct {
		env, steps, want string
		code             int
	}{
		{"CI=true APT=100", "need mypy true; step lint 60 true", "all passed", 0},
		{"CI=true APT=100", "need mypy false", "mypy can't be installed", 1},
		{"CI=true APT=0", "need mypy false", "mypy can't be installed", 1},
		{"", "need mypy false", "left out:\n  what needs mypy", 0},
		{"", cannotRun, "left out:\n  step live", 0},
		{"CI=true", cannotRun, "live: FAILED", 1},
		{"CI=true", "may_be_left_out=(live); " + cannotRun, "left out:\n  step live", 0},
		{"", "step lint 60 false; step race 60 true", "lint: FAILED", 1},
		{"", failsWithAReason, "why\nbin/ci/test has the whole output", 1},
		{"", "step test 60 seq 50000; step lint 60 false", "\n50000\n=== test: ok", 1},
	} {
		out, code := run(t, "echo 'source .ci/steps; "+c.steps+"; finish' >.ci/try; "+c.env+" bash .ci/try")
		saysAllPassed := strings.Contains(out, "all passed")
		if !strings.Contains(out, c.want) || code != c.code || saysAllPassed != (c.want == "all passed") {
			t.Errorf("%s %s: exit code %d, want %d and %q in:\n%s", c.env, c.steps, code, c.code, c.want, out)
		}
	}
}

// TestEachShortTestIsInOnePart gives tools/short-tests echo in place of a test binary.
func TestEachShortTestIsInOnePart(t *testing.T) {
	script, err := filepath.Abs("../../tools/short-tests")
	if err != nil {
		t.Fatal(err)
	}
	const list = `# ./docs TestComment
. TestRoot
./fsm TestA TestB/sub
./fsm TestC
./test/scenario except TestD
./worker`
	for pkg, want := range map[string]string{
		".":             "first -test.skip=^TestRoot$\noverlapping -test.run=^TestRoot$\n",
		"test/scenario": "first -test.run=^TestD$\noverlapping -test.skip=^TestD$\n",
		"docs":          "first\noverlapping\n",
		"worker":        "first\noverlapping\n",
		"fsm": "first -test.skip=^TestA$|^TestB$/^sub$|^TestC$\n" +
			"overlapping -test.run=^TestA$|^TestB$/^sub$|^TestC$\n",
	} {
		out, code := run(t, "mkdir tools; cp '"+script+"' tools; echo '"+list+"' >test/overlapping.txt; cd "+pkg+
			`; for part in first overlapping; do "$OLDPWD/tools/short-tests" $part echo $part; done`)
		if out != want || code != 0 {
			t.Errorf("%s: exit code %d and %q, want %q", pkg, code, out, want)
		}
	}
}
