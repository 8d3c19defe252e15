//go:build unix

package start

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/cli/input"
)

func TestAcceptDeploysNeedsACommandButNoProgram(t *testing.T) {
	fs := input.StartFlags()
	if err := fs.Set("accept-deploys", "true"); err != nil {
		t.Fatal(err)
	}
	c := &Config{workDir: t.TempDir()}
	if err := c.readAcceptDeploys(fs, nil); err == nil {
		t.Error("the flag is accepted without a command")
	}
	for command, needs := range map[string]bool{"no-such-program": true, "sh start.sh": true, "sleep 1": false} {
		err := c.readAcceptDeploys(fs, strings.Fields(command))
		if err != nil || !c.Settings.AcceptsDeploys || c.Settings.NeedsRelease != needs {
			t.Errorf("%s: %+v, %v", command, c.Settings, err)
		}
	}
}
