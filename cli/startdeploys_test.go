//go:build unix

package cli

import (
	"strings"
	"testing"
)

func TestAcceptDeploysNeedsACommandButNoProgram(t *testing.T) {
	fs := startFlags()
	if err := fs.Set("accept-deploys", "true"); err != nil {
		t.Fatal(err)
	}
	c := &startConfig{workDir: t.TempDir()}
	if err := c.readAcceptDeploys(fs, nil); err == nil {
		t.Error("the flag is accepted without a command")
	}
	for command, needs := range map[string]bool{"no-such-program": true, "sh start.sh": true, "sleep 1": false} {
		err := c.readAcceptDeploys(fs, strings.Fields(command))
		if err != nil || !c.settings.AcceptsDeploys || c.settings.NeedsRelease != needs {
			t.Errorf("%s: %+v, %v", command, c.settings, err)
		}
	}
}
