package releases

import (
	"regexp"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

func TestInstallCommandsMakeTheEnvironmentThatTheCommandNames(t *testing.T) {
	files := fileset.Set{}.With(fileset.Changes{"requirements.txt": {Path: "requirements.txt"}})
	got := strings.Join(InstallCommands(files, []string{"venv/bin/python", "bot.py"}, "", "make"), "; ")
	want := regexp.MustCompile(`^python3 -m venv .venv; .*pip install.*requirements.txt; ln -s .venv venv; make$`)
	if !want.MatchString(got) {
		t.Error(got)
	}
}
