//go:build workers && linux

package workers

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/testkit/wait"
)

// A standby that has opened a database may take over with what it loaded long ago.
func TestStandbyWithADatabaseDrawsAWarning(t *testing.T) {
	t.Parallel()
	inEachLibrary(t, func(t *testing.T, command []string) {
		t.Parallel()
		c := newBankWithStandby(t, command)
		c.warns("worker_standby_database", "database", "standby_stateless=true")
	})
}

// The bot's periodic job draws no warning either: it begins when the bot is ready, and so doesn't run in a standby.
func TestStatelessStandbyDrawsNoWarning(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: a variant of TestStandbyWithADatabaseDrawsAWarning")
	}
	t.Parallel()
	inEachLibrary(t, func(t *testing.T, command []string) {
		t.Parallel()
		c := newBankWithStandby(t, command, "--standby-stateless")
		c.serving()
		c.Must(c.well()) // it fails if the status has any problem
	})
}

// The bot has read its settings from a file, and a command has it write them.
func TestOverlapWithAStateFileDrawsAWarning(t *testing.T) {
	t.Parallel()
	inEachLibrary(t, func(t *testing.T, command []string) {
		t.Parallel()
		x := newBotRun(t, kind{name: "settings", overlap: true}, withProgram(command, "kinds"), "", true)
		if p := x.Problem("joe", "worker_overlap_unsafe"); p.Code != "" {
			t.Errorf("a file that is only read draws a warning: %+v", p)
		}
		x.set("first")
		x.node.warns("worker_overlap_unsafe", "settings.json", "reads its database at each use")
	})
}

func TestStandbyWithAPortDrawsAWarning(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: a variant of TestStandbyWithADatabaseDrawsAWarning")
	}
	t.Parallel()
	inEachLibrary(t, func(t *testing.T, command []string) {
		t.Parallel()
		o := setup{command: withProgram(command, "kinds"), env: []string{"KIND=port"}, standby: true}
		newCluster(newSite(t, 1), o).warns("worker_standby_unsafe", "port 8080")
	})
}

// newBankWithStandby returns when the standby is ready. It has opened its database before it logged in.
func newBankWithStandby(t *testing.T, command []string, flags ...string) *cluster {
	t.Helper()
	s, _ := newBankSite(t, awaited)
	c := newCluster(s, setup{command: withProgram(command, "bank"), flags: flags, standby: true, oneHost: true})
	c.awaitStandby()
	return c
}

// warns waits until the status has a problem, and asserts that `botnode status` explains it with some words.
func (c *cluster) warns(code string, words ...string) {
	c.T.Helper()
	wait.Until(c.T, "the status has the problem "+code, func() bool { return c.Problem("joe", code).Code != "" })
	res := c.CLI("joe", "status")
	said := strings.Join(strings.Fields(res.Stdout), " ")
	for _, word := range words {
		if !strings.Contains(said, word) {
			c.T.Errorf("%s: no %q in:\n%s", code, word, res.Stdout)
		}
	}
}
