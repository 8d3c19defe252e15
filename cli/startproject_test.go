package cli

import (
	"os"
	"strings"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/operator/errs"
)

func enterProject(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.WriteFile(project.FileName, nil, 0o600))
}

func TestStartInAProjectNamesResume(t *testing.T) {
	enterProject(t)
	for _, line := range []string{"start", "start bot.js"} {
		var errOut strings.Builder
		code := Run(t.Context(), Options{
			Args: strings.Fields(line), Stderr: &errOut, LookupEnv: env(map[string]string{"DISCORD_TOKEN": "t"}),
		})
		files, _ := os.ReadDir(".")
		if code != errs.ExitUsage || !strings.Contains(errOut.String(), "botnode resume") || len(files) != 1 {
			t.Errorf("%s: exit code %d, files %v: %s", line, code, files, errOut.String())
		}
	}
}

func TestStartInAGoProjectNamesSetup(t *testing.T) {
	t.Chdir(t.TempDir())
	file := project.New(".")
	file.InGo = true
	file.Hosts = []ssh.Host{{Name: "a"}}
	must(t, file.Save())
	var errOut strings.Builder
	Run(t.Context(), Options{Args: []string{"start"}, Stderr: &errOut, LookupEnv: env(nil)})
	if hint := errOut.String(); !strings.Contains(hint, "botnode setup") || strings.Contains(hint, "resume") {
		t.Error(hint)
	}
}

func TestANodeStillStartsInAProject(t *testing.T) {
	enterProject(t)
	accepts := func(vars map[string]string, args ...string) {
		t.Helper()
		cmd, _, err := newApp(Options{LookupEnv: env(vars)}).root.Find([]string{"start"})
		must(t, err)
		must(t, cmd.ParseFlags(args))
		must(t, cmd.ValidateArgs(cmd.Flags().Args()))
	}
	accepts(nil, "--", os.Args[0])
	accepts(nil, "--bootstrap")
	for _, name := range []string{"BOTNODE_BOOTSTRAP", "BOTNODE_CONFIG", "BOTNODE_TOKEN", "STATE_DIRECTORY"} {
		accepts(map[string]string{name: "1"})
	}

	c, err := configOf(t, Options{}, map[string]string{"DISCORD_TOKEN": "t"})
	must(t, err)
	core, logged := observer.New(zap.WarnLevel)
	c.LogNotes(zap.New(core))
	must(t, os.Mkdir(c.Node.DataDir, 0o700))
	accepts(nil)
	c.LogNotes(zap.New(core))
	if warnings := logged.FilterMessageSnippet("botnode resume"); warnings.Len() != 1 {
		t.Errorf("want a warning at the first start alone: %v", logged.All())
	}
}
