package setup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/fsm"
)

// lostGoBot returns the facts of a restore of a bot in Go, from a backup that a build has saved.
func lostGoBot(savedBy string, rules uint64) *facts {
	f := lostDataDirs()
	f.request.inGo = true
	f.goBuild = buildNamed("abc1234-111111")
	f.backup.Version = savedBy
	f.backup.state = &fsm.State{Rules: rules}
	return f
}

func TestPlanOfARestoreComparesTheFolderWithTheBackupsBuild(t *testing.T) {
	t.Parallel()
	for savedBy, choice := range map[string]string{
		"abc1234-111111": "",
		"def5678-222222": "check out commit def5678",
		"abc1234-222222": "its commit is the same",
		"devel-222222":   "put its code into this folder",
		"v1.2.0-rc1":     "put its code into this folder", // a node that was started by hand
	} {
		p := makePlan(lostGoBot(savedBy, fsm.KnownRules))
		warnings := fmt.Sprint(p.warnings)
		if len(p.problems) > 0 || (choice == "") != (len(p.warnings) == 0) {
			t.Errorf("%s: the problems are %v, and the warnings %s", savedBy, p.problems, warnings)
		}
		for _, want := range []string{choice, savedBy, "abc1234-111111"} {
			if choice != "" && !strings.Contains(warnings, want) {
				t.Errorf("%s: the warnings lack %q: %s", savedBy, want, warnings)
			}
		}
	}
}

func TestRestoredGoBotKeepsTheFormatOfItsBackup(t *testing.T) {
	t.Parallel()
	for rules, want := range map[uint64]uint64{fsm.KnownRules - 1: fsm.KnownRules - 1, fsm.OldestRules - 1: fsm.OldestRules - 1} {
		if got := makePlan(lostGoBot("devel-222222", rules)).steps[0].record.HoldRules; got != want {
			t.Errorf("with a backup of rules %d, the nodes hold %d, want %d", rules, got, want)
		}
	}
}

func TestPlanOfARestoreNamesTheVariablesThatOnlyTheFolderHas(t *testing.T) {
	t.Parallel()
	f := lostGoBot("devel-222222", fsm.KnownRules)
	f.known.NodeSettings = map[string]string{"REPLACED": "new"}
	f.request.Dir = t.TempDir()
	const text = "DISCORD_TOKEN=secret\nREPLACED=secret\nADDED=secret\nEMPTY=\n"
	if err := errors.Join(os.WriteFile(filepath.Join(f.request.Dir, dotEnv), []byte(text), 0o600), f.addEnvFile()); err != nil {
		t.Fatal(err)
	}
	notes := fmt.Sprint(makePlan(f).notes)
	if !strings.Contains(notes, "which also has ADDED;") || strings.Contains(notes, "secret") {
		t.Errorf("the notes are %s", notes)
	}
}
