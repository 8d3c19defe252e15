//go:build unix

package scenario

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// eager starts a node of the program that does all it can, and waits until it leads.
func (c *cluster) eager(id string, args ...string) *testcluster.Node {
	c.T.Helper()
	c.Program.Bot = eagerBot
	n := c.Start(id, append([]string{"--bootstrap"}, args...)...)
	c.Bot()
	return n
}

// waitDeeds waits until a node of eagerBot has done everything.
func (c *cluster) waitDeeds(n *testcluster.Node) {
	c.T.Helper()
	for _, what := range []string{"hook", "job", "timer", "schedule", "handler", "request"} {
		wait.For(c.T, n.ID+" runs a "+what, func() error {
			return wait.That(strings.Contains(n.Proc.Log(), "eager: "+what), "not yet")
		})
	}
}

// staysQuiet watches a held node for some seconds, in which timers and schedules are due.
func (c *cluster) staysQuiet(n *testcluster.Node) {
	c.T.Helper()
	wait.Until(c.T, "the status tells of the hold", func() bool {
		return strings.Contains(c.Problem(n.ID, "bots_held").Hint, "botnode unhold")
	})
	time.Sleep(3 * time.Second)
	if _, rest, acted := strings.Cut(n.Proc.Log(), "eager: "); acted {
		c.T.Errorf("the held node ran a %.10s", rest)
	}
	if p := c.Problem(n.ID, "shards_not_ready"); p.Code != "" {
		c.T.Errorf("the status blames the gateway: %+v", p)
	}
}

// TestTrialRestore rehearses as docs/recovery.md says, with production's program, token and Discord. The backup has
// sessions, an unhandled event, timers and a schedule. Nothing of that acts before the release, and all of it after.
func TestTrialRestore(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.FewGuilds(1))
		file, key, saved := filepath.Join(c.Dir, "state.backup"), filepath.Join(c.Dir, "backup.key"),
			filepath.Join(c.Dir, "saved")
		joe := c.eager("joe", "--cluster-tls")
		c.WaitReady()
		_, err := c.Sim.Say(sim.Say{Content: "hello"})
		must(t, err)
		c.waitDeeds(joe)
		c.OK("joe", "kv", "put", "a", "1")
		clientKey := strings.TrimSpace(c.OK("joe", "client-key", "create", "web"))
		c.OK("joe", "snapshot", "save", file)
		c.OK("joe", "tls", "backup-key", "--out", key)

		trial := c.Beside()
		trial.Proxies = true
		n := trial.eager("trial", "--hold-bots", "--backup-dir", saved, "--backup-every", "1s")
		restore := []string{"snapshot", "restore", "--key-file", key, "--keep-sessions", file}
		trial.Refused("trial", 2, []string{"is still running at " + joe.Addr, "confirmation"}, restore...)
		trial.Refused("trial", 0, []string{"is still running at " + joe.Addr, "held", "botnode unhold"},
			append(restore, "--yes")...)
		c.Kill9("joe") // whatever Discord sees from now on comes from the trial
		trial.Wants("kv list", 0, 0, trial.OK("trial", "kv", "list"), "a")
		requests := len(c.Sim.Ledger().Requests())
		trial.staysQuiet(n)
		trial.WaitProxy("trial", clientKey, http.StatusBadGateway)
		trial.Refused("trial", 1, []string{"on hold"}, "wait", "--for", "ready", "--timeout", "1s")
		trial.Kill9("trial")
		n.Args = n.Args[2:] // the hold is in the state: it needs no flag
		trial.Restart("trial")
		trial.staysQuiet(n)
		files, err := os.ReadDir(saved)
		must(t, err)
		asked := c.Sim.Ledger().RequestsFrom(requests)
		if s := c.Summary(); s.Identifies != 1 || s.Resumes != 0 || len(asked) > 0 || len(files) > 0 {
			t.Errorf("%d IDENTIFYs, %d RESUMEs, requests %+v, backups %v", s.Identifies, s.Resumes, asked, files)
		}

		trial.OK("trial", "unhold")
		trial.waitDeeds(n)
		trial.WaitProxy("trial", clientKey, http.StatusOK)
		wait.For(trial.T, "a backup", func() error {
			files, err := os.ReadDir(saved)
			return wait.That(len(files) > 0, "%v", err)
		})
		trial.Wants("a second release", 0, 0, trial.OK("trial", "unhold"), "aren't on hold")
	})
}

// TestBackupOfAnotherDiscordIsHeld: a cluster that was started for another Discord doesn't connect to the
// backup's, unless it is told to.
func TestBackupOfAnotherDiscordIsHeld(t *testing.T) {
	run(t, func(t *testing.T) {
		production := newCluster(t, testcluster.FewGuilds(1))
		c := production.Beside()
		c.Sim = c.NewDiscord(testcluster.FewGuilds(1))
		file := filepath.Join(c.Dir, "state.backup")
		production.Start("joe", "--bootstrap")
		c.Start("anna", "--bootstrap")
		production.WaitReady()
		c.WaitReady()
		c.OK("anna", "snapshot", "save", file)
		production.Start("mike")
		production.Join("mike", "joe")
		production.Refused("mike", 0, []string{"held", c.Sim.APIURL(), "is still running"}, "snapshot", "restore",
			"--yes", file)
		production.staysQuiet(production.Nodes["joe"])
		production.Refused("joe", 1, []string{"held"}, "shard", "connect", "0")
		production.Refused("joe", 1, []string{"held"}, "takeover", "--to", "mike")
		if s := c.Summary(); s.Identifies != 1 || s.Resumes != 0 {
			t.Errorf("at the backup's Discord: %d IDENTIFYs, %d RESUMEs", s.Identifies, s.Resumes)
		}
		production.OK("joe", "config", "set", "discord_api="+production.Sim.APIURL())
		production.OK("mike", "unhold")
		production.WaitServed()
		production.Answers(10)

		// With --hold=false the bots run at once.
		c.OK("anna", "config", "set", "discord_api="+production.Sim.APIURL())
		c.OK("anna", "snapshot", "restore", "--yes", "--hold=false", "--keep-sessions", file)
		c.WaitServed()
	})
}

// TestHoldBotsAtTheStart: a trial needs no token, and settings that would hold nothing are refused.
func TestHoldBotsAtTheStart(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.FewGuilds(1))
		c.Token = ""
		for words, args := range map[string][]string{
			"needs --bootstrap":         {"--hold-bots"},
			"must be between 12 and 13": {"--hold-rules", "14"},
		} {
			code, log := c.Exits(c.New("wrong", args...))
			c.Wants(strings.Join(args, " "), code, 2, log, words)
		}
		file := filepath.Join(c.Dir, "state.backup")
		c.Start("trial", "--bootstrap", "--hold-bots")
		c.Bot()
		c.OK("trial", "snapshot", "save", file)
		c.Refused("trial", 0, []string{"held"}, "snapshot", "restore", "--yes", "--hold=false", file)
		if asked := c.Sim.Ledger().Requests(); len(asked) > 0 || c.Problem("trial", "bots_held").Code == "" {
			t.Errorf("requests %+v; problems %+v", asked, c.Status().Problems)
		}
	})
}

// TestTwoClustersWithOneSession: they stop taking it from each other at full speed, and both say why.
func TestTwoClustersWithOneSession(t *testing.T) {
	run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.FewGuilds(1))
		other, file := c.Beside(), filepath.Join(c.Dir, "state.backup")
		c.Start("joe", "--bootstrap")
		other.Start("anna", "--bootstrap", "--hold-bots")
		c.WaitReady()
		other.Bot()
		c.OK("joe", "snapshot", "save", file)
		other.OK("anna", "snapshot", "restore", "--yes", "--keep-sessions", file)
		other.OK("anna", "unhold")
		const watched, most = 20 * time.Second, 50
		time.Sleep(watched)
		wait.For(t, "both name the cause", func() error {
			here, there := c.Problem("joe", "session_contested"), other.Problem("anna", "session_contested")
			return wait.That(strings.Contains(here.Message, "another cluster") &&
				there.Code != "", "%+v and %+v", here, there)
		})
		resumes := c.Summary().Resumes
		if resumes > most {
			t.Errorf("%d RESUMEs, want %d at most", resumes, most)
		}
		t.Logf("%d RESUMEs in %v", resumes, watched)
		other.Kill9("anna")
		wait.For(t, "the shard is served again", func() error { return c.Served(c.Status()) })
		c.Answers(10)
	})
}
