//go:build unix

package integration

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/freeport"
)

// second returns another cluster, without a node yet, that is started for the same Discord.
func (c *cluster) second() *cluster {
	other := *c
	other.nodes = map[string]*member{}
	c.t.Cleanup(other.close)
	return &other
}

// eager starts a node of the program that does all it can, and waits until it leads.
func (c *cluster) eager(id string, args ...string) *member {
	c.t.Helper()
	n := c.New(id, append([]string{"--bootstrap"}, args...)...)
	c.Launch(n, program(c.t, "./test/integration/eagerbot"))
	c.WaitServing(id)
	c.bot()
	return n
}

// waitDeeds waits until a node of eagerbot has done everything.
func (c *cluster) waitDeeds(n *member) {
	c.t.Helper()
	for _, what := range []string{"hook", "job", "timer", "schedule", "handler", "request"} {
		c.poll(n.id+" runs a "+what, time.Minute, func() error {
			return yes(strings.Contains(n.proc.Log(), "eager: "+what), "not yet")
		})
	}
}

// staysQuiet watches a held node for some seconds, in which timers and schedules are due.
func (c *cluster) staysQuiet(n *member) {
	c.t.Helper()
	until := time.Now().Add(3 * time.Second)
	c.poll("the time has passed", patience, func() error {
		if p := c.problem(n.id, "bots_held"); !strings.Contains(p.Hint, "botnode release") {
			return yes(false, "%+v", c.status().Problems)
		}
		return yes(time.Now().After(until), "not yet")
	})
	if _, rest, acted := strings.Cut(n.proc.Log(), "eager: "); acted {
		c.t.Errorf("the held node ran a %.10s", rest)
	}
	if p := c.problem(n.id, "shards_not_ready"); p.Code != "" {
		c.t.Errorf("the status blames the gateway: %+v", p)
	}
}

// TestTrialRestore rehearses as docs/recovery.md says, with production's program, token and Discord. The backup has
// sessions, an unhandled event, timers and a schedule. Nothing of that acts before the release, and all of it after.
func TestTrialRestore(t *testing.T) {
	parallel(t)
	c := newCluster(t, fewGuilds(1))
	file, key, saved := filepath.Join(c.dir, "state.backup"), filepath.Join(c.dir, "backup.key"),
		filepath.Join(c.dir, "saved")
	joe := c.eager("joe", "--cluster-tls")
	c.WaitReady()
	_, err := c.sim.Say(sim.Say{Content: "hello"})
	must(t, err)
	c.waitDeeds(joe)
	c.OK("joe", "kv", "put", "a", "1")
	proxy := &proxied{key: strings.TrimSpace(c.OK("joe", "client-key", "create", "web")), addrs: map[string]string{}}
	c.OK("joe", "snapshot", "save", file)
	c.OK("joe", "tls", "backup-key", "--out", key)

	trial := c.second()
	addr, err := freeport.Addr()
	must(t, err)
	proxy.cluster, proxy.addrs["trial"] = trial, addr
	n := trial.eager("trial", "--hold-bots", "--backup-dir", saved, "--backup-every", "1s", "--proxy-addr", addr)
	restore := []string{"snapshot", "restore", "--key-file", key, "--keep-sessions", file}
	trial.refused("trial", 2, []string{"is still running at " + joe.cluster, "confirmation"}, restore...)
	trial.refused("trial", 0, []string{"is still running at " + joe.cluster, "held", "botnode release"},
		append(restore, "--yes")...)
	c.Kill9("joe") // whatever Discord sees from now on comes from the trial
	trial.wants("kv list", 0, 0, trial.OK("trial", "kv", "list"), "a")
	requests := len(c.sim.Ledger().Requests())
	trial.staysQuiet(n)
	proxyAnswers := func(want int) {
		trial.poll("the proxy's answer", patience, func() error {
			status, err := proxy.ask(t.Context(), &trial.http, "trial", http.MethodGet, "/users/@me", "")
			return yes(status == want, "status %d, %v; want %d", status, err, want)
		})
	}
	proxyAnswers(http.StatusBadGateway)
	trial.refused("trial", 1, []string{"on hold"}, "wait", "--for", "ready", "--timeout", "1s")
	trial.Kill9("trial")
	n.args = n.args[2:] // the hold is in the state: it needs no flag
	trial.Restart("trial")
	trial.staysQuiet(n)
	files, err := os.ReadDir(saved)
	must(t, err)
	asked := c.sim.Ledger().RequestsFrom(requests)
	if s := c.brief(); s.Identifies != 1 || s.Resumes != 0 || len(asked) > 0 || len(files) > 0 {
		t.Errorf("%d IDENTIFYs, %d RESUMEs, requests %+v, backups %v", s.Identifies, s.Resumes, asked, files)
	}

	trial.OK("trial", "release")
	trial.waitDeeds(n)
	proxyAnswers(http.StatusOK)
	trial.poll("a backup", patience, func() error {
		files, err := os.ReadDir(saved)
		return yes(len(files) > 0, "%v", err)
	})
	trial.wants("a second release", 0, 0, trial.OK("trial", "release"), "aren't on hold")
}

// TestBackupOfAnotherDiscordIsHeld: a cluster that was started for another Discord doesn't connect to the
// backup's, unless it is told to.
func TestBackupOfAnotherDiscordIsHeld(t *testing.T) {
	parallel(t)
	production, c := newCluster(t, fewGuilds(1)), newCluster(t, fewGuilds(1))
	file := filepath.Join(c.dir, "state.backup")
	production.Start("joe", "--bootstrap")
	c.Start("anna", "--bootstrap", "--hold-rules", "6")
	production.WaitReady()
	c.WaitReady()
	c.OK("anna", "snapshot", "save", file)
	c.refused("anna", 1, []string{"needs a newer data format: rules version 7"},
		"snapshot", "restore", "--yes", "--hold", file)
	production.Start("mike")
	production.Join("mike", "joe")
	production.refused("mike", 0, []string{"held", c.sim.APIURL(), "is still running"}, "snapshot", "restore",
		"--yes", file)
	production.staysQuiet(production.nodes["joe"])
	production.refused("joe", 1, []string{"held"}, "shard", "connect", "0")
	production.refused("joe", 1, []string{"held"}, "takeover", "--to", "mike")
	if s := c.brief(); s.Identifies != 1 || s.Resumes != 0 {
		t.Errorf("at the backup's Discord: %d IDENTIFYs, %d RESUMEs", s.Identifies, s.Resumes)
	}
	production.OK("joe", "config", "set", "discord_api="+production.sim.APIURL())
	production.OK("mike", "release")
	production.WaitServed()
	production.answers(10)

	// Rules 6 can't hold bots, so such a restore is refused, unless they are to run.
	c.OK("anna", "config", "set", "discord_api="+production.sim.APIURL())
	c.refused("anna", 1, []string{"(rules version 6) doesn't support that", "--hold=false"}, "snapshot", "restore", "--yes", file)
	c.OK("anna", "snapshot", "restore", "--yes", "--hold=false", "--keep-sessions", file)
	c.WaitServed()
}

// TestHoldBotsAtTheStart: a trial needs no token, and settings that would hold nothing are refused.
func TestHoldBotsAtTheStart(t *testing.T) {
	parallel(t)
	c := newCluster(t, fewGuilds(1))
	c.token = ""
	for words, args := range map[string][]string{
		"needs --bootstrap":       {"--hold-bots"},
		"needs rules version 7":   {"--hold-bots", "--bootstrap", "--hold-rules", "6"},
		"must be between 6 and 7": {"--hold-rules", "5"},
	} {
		code, log := c.exits(c.New("wrong", args...))
		c.wants(strings.Join(args, " "), code, 2, log, words)
	}
	file := filepath.Join(c.dir, "state.backup")
	c.Start("trial", "--bootstrap", "--hold-bots")
	c.bot()
	c.OK("trial", "snapshot", "save", file)
	c.refused("trial", 0, []string{"held"}, "snapshot", "restore", "--yes", "--hold=false", file)
	if asked := c.sim.Ledger().Requests(); len(asked) > 0 || c.problem("trial", "bots_held").Code == "" {
		t.Errorf("requests %+v; problems %+v", asked, c.status().Problems)
	}
}

// TestTwoClustersWithOneSession: they stop taking it from each other at full speed, and both say why.
func TestTwoClustersWithOneSession(t *testing.T) {
	parallel(t)
	c := newCluster(t, fewGuilds(1))
	other, file := c.second(), filepath.Join(c.dir, "state.backup")
	c.Start("joe", "--bootstrap")
	other.Start("anna", "--bootstrap", "--hold-bots")
	c.WaitReady()
	other.bot()
	c.OK("joe", "snapshot", "save", file)
	other.OK("anna", "snapshot", "restore", "--yes", "--keep-sessions", file)
	other.OK("anna", "release")
	const watched, most = 20 * time.Second, 50
	until := time.Now().Add(watched)
	c.poll("both name the cause, and the time has passed", watched+patience, func() error {
		if time.Now().Before(until) {
			return errNotYet
		}
		here, there := c.problem("joe", "session_contested"), other.problem("anna", "session_contested")
		return yes(strings.Contains(here.Message, "another cluster") && there.Code != "", "%+v and %+v", here, there)
	})
	resumes := c.brief().Resumes
	if resumes > most {
		t.Errorf("%d RESUMEs, want %d at most", resumes, most)
	}
	t.Logf("%d RESUMEs in %v", resumes, watched)
	other.Kill9("anna")
	c.poll("the shard is served again", time.Minute, func() error { return c.served(c.status()) })
	c.answers(10)
}
