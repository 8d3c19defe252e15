//go:build unix

package cli_test

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/cli"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

// secret is a token that no output may have.
const secret = "MTA5c2VjcmV0.Gabcde.do-not-print-me"

// cluster has nodes that run through the command line.
type cluster struct{ *testcluster.Cluster }

// onCluster runs a test with a Discord and no node yet, on the virtual clock.
func onCluster(t *testing.T, test func(*testing.T, cluster)) {
	t.Helper()
	simtest.Run(t, func(t *testing.T) {
		test(t, cluster{testcluster.New(t, testcluster.NewVirtual(t), sim.Options{Latency: -1, Token: secret})})
	})
}

// start starts the stock binary without a bot of its own, and waits until it serves.
func (c cluster) start(id string, args ...string) *testcluster.Node {
	c.T.Helper()
	n := c.New(id, args...)
	c.Restart(id)
	return n
}

// found starts joe as a cluster of one, and waits until its bot is ready.
func (c cluster) found(args ...string) *testcluster.Node {
	c.T.Helper()
	joe := c.start("joe", append(args, "--bootstrap")...)
	c.run("joe", "wait --for ready", 0)
	return joe
}

// run asserts a command line's exit code and words of its output, and returns the output.
func (c cluster) run(id, line string, code int, words ...string) string {
	c.T.Helper()
	res := c.CLI(id, strings.Fields(line)...)
	c.Wants(line, res.Code, code, res.Stdout+res.Stderr, words...)
	return res.Stdout + res.Stderr
}

// leave has a node leave, after which it ends.
func (c cluster) leave(id string) {
	c.T.Helper()
	c.run(id, "leave", 0)
	c.Wants("after leaving", c.WaitExit(id), 0, c.Nodes[id].Proc.Log())
}

func (c cluster) listing(dir string) (names []string) {
	entries, err := os.ReadDir(dir)
	c.Must(err)
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// TestNodesThroughTheCommandLine starts two nodes, joins them, and ends one by leaving and the other by a signal.
func TestNodesThroughTheCommandLine(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		joe, mike := c.found(), c.start("mike")
		c.run("mike", "status --check", errs.ExitUnknown, "idle")
		c.run("mike", "join "+joe.Addr, 0, "caught up", "joined in")
		c.run("joe", "wait --for nodes=2", 0)
		for _, name := range c.listing(mike.Dir) {
			if name != "node.lock" && name != ".gitignore" && !slices.Contains(cli.StateFiles, name) {
				t.Errorf("the node keeps %s, which wipe doesn't know", name)
			}
		}
		shown, snap := c.Get("joe", "/metrics"), filepath.Join(c.Dir, "s.snap")
		c.Wants("the series of all sources", 0, 0, shown, "\nbotnode_is_leader", "\nbotnode_log_append_seconds_count",
			"\nbotnode_raft_", "\nbotnode_memberlist_", "\ngo_goroutines", "\nprocess_open_fds")
		for _, line := range []string{
			"status", "status --json", "config show", "events", "cache stats", "snapshot save " + snap,
			"snapshot inspect " + snap,
		} {
			shown += c.run("joe", line, 0)
		}
		c.leave("mike")
		if left := c.listing(mike.Dir); !slices.Equal(left, []string{".gitignore", "node.lock"}) {
			t.Errorf("after leaving, the directory holds %v", left)
		}
		c.Term("joe")
		raw, err := os.ReadFile(snap)
		c.Must(err)
		texts := map[string]string{"output": shown, "log": joe.Proc.Log() + mike.Proc.Log(), "snapshot": string(raw)}
		for name, text := range texts {
			for part := range strings.SplitSeq(secret, ".") {
				if strings.Contains(text, part) {
					t.Errorf("the %s has a part of the token", name)
				}
			}
		}
	})
}

// TestJoinWaitsForBothNodes runs the command first, then starts the node that joins, then its peer.
func TestJoinWaitsForBothNodes(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		joe, _ := c.New("joe"), c.New("mike")
		var first sync.WaitGroup
		first.Go(func() { c.run("mike", "join --wait 1m "+joe.Addr, 0, "waiting", "joined in") })
		defer first.Wait()
		time.Sleep(time.Second)
		c.Restart("mike")
		begun := time.Now()
		c.run("mike", "join --wait 5s "+joe.Addr, errs.ExitUnknown)
		if took := time.Since(begun); took < 5*time.Second || took > 6*time.Second {
			t.Errorf("without the peer it gives up after %v", took)
		}
		c.Restart("joe")
		first.Wait()
		for _, id := range c.IDs() {
			c.run(id, "join "+joe.Addr, 0, "already")
		}
	})
}

// TestRestartWithoutSecrets starts a node again by the same line, after the files that it joined with were deleted.
func TestRestartWithoutSecrets(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		joe := c.found("--cluster-tls")
		asNotepad := func(name, text string) string { return c.File(name, "\ufeff\""+text+"\"\r\n") }
		tokenFile := asNotepad("token", secret)
		joinFile := asNotepad("join-token", strings.TrimSpace(c.OK("joe", "join-token", "create")))
		c.run("joe", "bot-token set --file "+tokenFile, 0)
		c.Token = ""
		mike := c.start("mike", "--join", joe.Addr, "--join-token-file", joinFile, "--token-file", tokenFile)
		c.run("joe", "wait --for nodes=2", 0)
		c.run("mike", "wait --for ready", 0)
		c.Term("mike")
		c.Must(errors.Join(os.Remove(tokenFile), os.Remove(joinFile), os.Remove(mike.LogFile)))
		c.Restart("mike")
		c.run("mike", "wait --for ready", 0)
		c.run("mike", "bot-token status", 0, "sealed")
		c.Wants("the log says what is gone", 0, 0, mike.Proc.Log(), tokenFile, joinFile)
		if mike.Proc.Logged("no_bot_token") {
			t.Error("the log says that there is no token")
		}
		c.run("joe", "wait --for nodes=2", 0)
		c.leave("mike")
		c.Term("joe")
		for flag, file := range map[string]string{"join-token-file": joinFile, "token-file": tokenFile} {
			code, log := c.Exits(c.New(flag, "--cluster-tls", "--"+flag, file))
			c.Wants("a fresh directory and no file", code, errs.ExitUsage, log, file)
		}
	})
}

// follow runs a command at joe until the function that it returns is called.
func (c cluster) follow(line string) (interrupt func() testproc.Result) {
	ctx, cancel := context.WithCancel(c.T.Context())
	joe, ended := c.Nodes["joe"], make(chan testproc.Result, 1)
	go func() {
		res, _ := c.System.Run(ctx, joe.Machine, testproc.Options{Args: strings.Fields(line + " --http " + joe.HTTP)})
		ended <- res
	}()
	return func() testproc.Result {
		cancel()
		res := <-ended
		c.Wants(line, res.Code, 0, res.Stderr, "trying again")
		return res
	}
}

// TestFollowingSurvivesARestart: each event and each value is printed once, those of the time between too.
func TestFollowingSurvivesARestart(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		c.found("--intents", "default,message_content")
		c.run("joe", "kv put k first", 0)
		events, watch := c.follow("events -f --from 1 --json"), c.follow("kv watch k")
		c.Say(0, "said-1")
		time.Sleep(time.Second)
		c.Term("joe")
		c.Say(0, "said-2")
		time.Sleep(2 * time.Second)
		c.Restart("joe")
		c.run("joe", "wait --for ready", 0)
		c.Say(0, "said-3")
		c.run("joe", "kv put k second", 0)
		time.Sleep(2 * time.Second)
		got := regexp.MustCompile(`said-\d|"gap"`).FindAllString(events().Stdout, -1)
		if !slices.Equal(got, []string{"said-1", "said-2", "said-3"}) {
			t.Errorf("the events are %q", got)
		}
		if values := watch().Stdout; !regexp.MustCompile(`^.*first.*\n.*second.*\n$`).MatchString(values) {
			t.Errorf("the values are\n%s", values)
		}
	})
}

// TestRemoveTheOnlyBot removes it from a running node, and adds it again.
func TestRemoveTheOnlyBot(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		c.found()
		c.run("joe", "kv put greeting hello", 0)
		c.run("joe", "bot remove default", errs.ExitUsage, "--yes")
		c.run("joe", "bot remove music", errs.ExitFailed, "the bots are: default")
		c.run("joe", "kv get greeting", 0, "hello")
		c.Wants("the bot's metrics", 0, 0, c.Get("joe", "/metrics"), `bot="default"`)
		c.run("joe", "bot remove default --yes", 0, "is removed")
		c.run("joe", "status --check", errs.ExitFailed, "botnode bot add default")
		c.run("joe", "wait --for ready --timeout 1s", errs.ExitFailed, "was removed")
		if strings.Contains(c.Get("joe", "/metrics"), `bot="default"`) {
			t.Error("the removed bot has metrics")
		}
		c.run("joe", "bot add default", 0)
		c.run("joe", "wait --for ready", 0)
		c.run("joe", "kv get greeting", errs.ExitFailed)
	})
}

// TestPresenceOfConfig changes the configured presence by a file and over HTTP: what Discord would end each session
// for is refused, and the rest is completed.
func TestPresenceOfConfig(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		c.found()
		file := c.File("c.yaml", "bots: {default: {presence: {status: idle, activities: [{name: 2048, type: 0}]}}}")
		c.run("joe", "config apply "+file, 0)
		c.run("joe", "config show", 0, `"activities":[{"name":"2048","type":0}],"status":"idle","afk":false`)
		long := `{"status":"idle","activities":[{"name":"` + strings.Repeat("x", 36_000) + `"}]}`
		for presence, right := range map[string]bool{
			`{"status":"dnd","activities":null}`: true, `{"foo":"bar"}`: false, long: false,
		} {
			now, err := c.Client("joe").Config(t.Context())
			fields := make(map[string]json.RawMessage)
			c.Must(errors.Join(err, json.Unmarshal(now.Config, &fields)))
			fields["presence"] = json.RawMessage(presence)
			next, err := json.Marshal(fields)
			c.Must(err)
			if _, err = c.Client("joe").Configure(t.Context(), now.Revision, next); (err == nil) != right {
				t.Errorf("%.50s: %v", presence, err)
			}
		}
		c.run("joe", "config show", 0, `"activities":[],"status":"dnd"`)
		c.Term("joe")
	})
}

func TestApplyUndoesNoLaterChange(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		c.found()
		shown := strings.Replace(c.run("joe", "config show", 0), "max_attempts: 5", "max_attempts: 6", 1)
		file := c.File("bot.yaml", "# edited on Windows\r\n"+strings.ReplaceAll(shown, "\n", "\r\n"))
		c.run("joe", "config set identify_reserve=9", 0, "revision 2")

		c.run("joe", "config diff "+file, 0, "would refuse")
		c.run("joe", "config apply "+file, errs.ExitFailed,
			"- identify_reserve: 9", "from revision 1", "is at revision 2", "config show --out")
		c.run("joe", "config show", 0, "# revision 2", "identify_reserve: 9", "max_attempts: 5")

		file = c.File("bot.yaml", strings.Replace(shown, "# revision 1", "# revision 2", 1))
		c.run("joe", "config apply "+file, 0, "revision 3")
		c.run("joe", "config apply "+file, 0, "no changes")

		c.run("joe", "config set max_attempts=7", 0)
		file = c.File("bot.yaml", strings.Replace(shown, "# revision 1", "", 1))
		c.run("joe", "config apply "+file, 0, "+ max_attempts: 6", "revision 5")
	})
}
