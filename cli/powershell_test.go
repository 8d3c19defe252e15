package cli

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/operator/errs"
)

// The lines are what npm's script for PowerShell passes on.
func TestADashThatPowerShellHasDropped(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("PATH", "") // no ssh
	writeInto(t, ".", "bot.js=1", "botnode-project.yaml=id: abcdefgh\nhosts: [a]\ncommand: [node, bot.js]\n")
	for line, wantsHint := range map[string]bool{
		"setup root@a root@b root@c node bot.js": true,
		"setup root@a python -m bot":             true,
		"setup root@a nodemon bot.js":            true,
		"setup npm start":                        true,
		"start --bootstrap node bot.js":          true,
		"run --proxy a:1 node bot.js":            true,
		"setup a:b:c -- node bot.js":             false,
		"start --mistyped":                       false,
		"deploy a b":                             false,
	} {
		var out strings.Builder
		code := Run(t.Context(), Options{
			Args: strings.Fields(line), Stdout: &out, Stderr: &out,
			LookupEnv: env(map[string]string{"PSModulePath": "modules", "XDG_CONFIG_HOME": t.TempDir()}),
		})
		if code != errs.ExitUsage || strings.Contains(out.String(), `"--" node bot.js`) != wantsHint {
			t.Errorf("%s: exit code %d:\n%s", line, code, out.String())
		}
	}
}
