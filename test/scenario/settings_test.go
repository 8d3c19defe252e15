//go:build unix

package scenario

import (
	"archive/zip"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testworker"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// matches waits until the output of a command matches a pattern.
func (c *cluster) matches(id, pattern string, args ...string) {
	c.T.Helper()
	wait.For(c.T, pattern, func() error {
		out := c.OK(id, args...)
		return wait.That(regexp.MustCompile(pattern).MatchString(out), "%s at %s:\n%s", args, id, out)
	})
}

// differingFlags returns the messages and the hints of the problems flags_differ.
func (c *cluster) differingFlags() (text string) {
	for _, p := range c.Status().Problems {
		if p.Code == "flags_differ" {
			text += p.Message + ": " + p.Hint + "\n"
		}
	}
	return text
}

// listenForAlerts returns a webhook's URL, and a function that waits for the next alert there.
func (c *cluster) listenForAlerts(token string) (url string, next func(words ...string)) {
	ln := c.Listen()
	posted := make(chan string, 100)
	webhook := &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		posted <- string(body)
	})}
	go func() { _ = webhook.Serve(ln) }()
	c.T.Cleanup(func() { _ = webhook.Close() })
	return "http://" + ln.Addr().String() + "/api/webhooks/1/" + token, func(words ...string) {
		c.T.Helper()
		select {
		case body := <-posted:
			c.Wants("the alert", 0, 0, body, words...)
		case <-time.After(2 * time.Minute):
			c.T.Fatalf("no alert with %q", words)
		}
	}
}

func TestBotHasOneSetOfRulesAfterAFailover(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		bot := &thinkingBot{deferred: make(chan *testworker.Process, 1)}
		flags := map[string][]string{"joe": {"--worker-reruns", "never"}, "mike": {"--worker-overlap"}}
		c := clusterWithFlags(t, bot.script, func(id string) []string { return flags[id] })
		c.Wants("the problems", 0, 0, c.differingFlags(),
			"never on joe; auto on mike, robert", "`botnode config set worker_reruns=VALUE`",
			"false on joe, robert; true on mike", "`botnode config set worker_overlap=VALUE`")
		c.matches("robert", `worker_reruns +never +the flag, on joe\nworker_reruns +auto +the default, on mike, robert\n`,
			"config", "get", "worker_reruns")

		out := c.OK("robert", "config", "set", "worker_reruns=crash", "worker_overlap=no", "worker_start_timeout=3m")
		c.Wants("config set", 0, 0, out, "worker_reruns takes effect: at the bot's next start", "`botnode restart`",
			"worker_start_timeout takes effect: immediately", "worker_overlap takes effect: immediately")
		c.matches("robert", `worker_reruns +crash +the bot's configuration; the running bot has \w+ until`, "config", "get")
		if left := c.differingFlags(); left != "" {
			t.Errorf("with the settings: %s", left)
		}
		c.OK("robert", "restart")
		c.matches("robert", `worker_reruns +crash +the bot's configuration\n`, "config", "get")

		ranOn := make(map[string]bool)
		for round := 1; round <= 3; round++ {
			w := c.Bot().Worker
			ranOn[w.Node] = true
			if w.Overlap != api.OverlapNone {
				t.Errorf("the overlap on %s is %s", w.Node, w.Overlap)
			}
			_, err := c.Sim.Interact(sim.Interact{Guild: c.Sim.GuildIDs()[0], Name: "think"})
			c.Must(err)
			c.awaitCalls(bot, 2*round-1)
			c.Kill9(w.Node)
			c.awaitCalls(bot, 2*round) // no node's flag would run it again
			wait.For(t, "the answer", func() error { return wait.That(c.Bot().Worker.Unfinished == 0, "unfinished") })
			c.Restart(w.Node)
			c.WaitReady()
			c.waitForSupervisors(w.Node)
		}
		if !ranOn["joe"] || !ranOn["mike"] {
			t.Errorf("the bot ran only on %v", ranOn)
		}

		c.OK("robert", "config", "set", "worker_reruns=default")
		c.matches("robert", `never on joe; auto on mike, robert`, "status")
	})
}

func (c *cluster) awaitCalls(bot *thinkingBot, want int) {
	c.T.Helper()
	wait.For(c.T, fmt.Sprint("call ", want), func() error {
		return wait.That(int(bot.calls.Load()) == want, "%d calls", bot.calls.Load())
	})
}

func idleBot(p *testworker.Process) {
	p.Serve(discord.IntentGuilds, func(*testworker.Event) error { return nil })
}

func TestOverlapAndStandbyAreTurnedOnAndOff(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		c := clusterWithWorker(t, idleBot, nil)
		for _, step := range []struct {
			overlap, standby bool
		}{{true, false}, {false, true}, {true, true}, {false, false}} {
			c.OK("mike", "config", "set", fmt.Sprint("worker_overlap=", step.overlap), fmt.Sprint("standby=", step.standby))
			c.OK("mike", "restart")
			wait.For(t, fmt.Sprintf("%+v", step), func() error {
				w := c.Bot().Worker
				hasStandby := slices.ContainsFunc(w.Copies, func(c api.WorkerCopy) bool { return c.Standby })
				overlaps := w.Overlap == api.OverlapFull
				return wait.That(overlaps == step.overlap && hasStandby == step.standby && w.Crashes == 0, "%+v", w)
			})
		}
		c.Refused("mike", 2, []string{"mutually exclusive"}, "config", "set", "worker_overlap=true", "worker_exclusive=true")
		c.Refused("mike", 2, []string{"would change nothing"}, "config", "set", "worker_exclusive=false")
		c.Refused("mike", 2, []string{"between 1ms and 24h"}, "config", "set", "worker_start_timeout=0")
		now := api.BotConfig{}
		c.Must(c.Request(http.MethodGet, "mike", "/v1/config", nil, &now))
		now.Config = []byte(`{"worker_settings":{"worker_reruns":"twice"}}`)
		c.Wants("PUT", 0, 0, fmt.Sprint(c.Request(http.MethodPut, "mike", "/v1/config", now, nil)), "must be auto")
		now.Config = []byte(`{"max_attempts":10}`) // as from a command line that doesn't know the settings
		c.Must(c.Request(http.MethodPut, "mike", "/v1/config", now, nil))
		c.matches("mike", `worker_overlap +false +the bot's`, "config", "get")
		c.OK("mike", "config", "set", "worker_overlap=default", "standby=default")
		c.lacks(c.OK("mike", "config", "show"), "worker_overlap: false")
		c.OK("mike", "files", "add", "data")
		c.Refused("mike", 1, []string{"replicated files"}, "config", "set", "standby=true")
	})
}

// unzipped returns all files of an archive, one after the other.
func (c *cluster) unzipped(archive string) string {
	files, err := zip.NewReader(strings.NewReader(archive), int64(len(archive)))
	c.Must(err)
	var all strings.Builder
	for _, f := range files.File {
		content, err := f.Open()
		c.Must(err)
		_, err = io.Copy(&all, content)
		c.Must(err)
	}
	return all.String()
}

func TestWebhookIsASecretSetting(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		c := failingCluster(t)
		c.Three()
		old, _ := c.listenForAlerts("old-sesame")
		url, next := c.listenForAlerts("open-sesame")
		set := func(input string, wantCode int, word string, args ...string) {
			t.Helper()
			res := c.Pipe(input, "joe", append([]string{"config", "set"}, args...)...)
			c.Wants("config set", res.Code, wantCode, res.Stdout+res.Stderr, word)
			c.lacks(res.Stdout+res.Stderr, "sesame")
		}
		set("", 2, "is a secret", "alert_webhook="+url)
		set("", 2, "is a secret", "alert_webhook", url)
		set("https://discord.com/channels/sesame\n", 2, "expected a URL", "alert_webhook")
		set(old+"\n", 0, "nothing is restarted", "alert_webhook")
		set(url+"\r\n", 0, "nothing is restarted", "alert_webhook", "alert_error_text=true", "worker_reruns=crash")

		backup := filepath.Join(t.TempDir(), "backup")
		c.OK("joe", "backup", "save", backup)
		set("", 0, "no alerts", "alert_webhook=off", "worker_reruns=never")
		c.OK("joe", "backup", "restore", backup, "--yes")
		c.WaitReady()
		c.matches("mike", `(?s)alert_webhook +\[hidden\] +the bot's.*worker_reruns +crash`, "config", "get")

		c.Say(0, "private, and quotes "+url)
		c.waitErrors("joe", 1)
		c.OK("joe", "dead-letter", "drop", "--all")
		next("1 new error", "private, and quotes", "/webhooks/1/[hidden]")
		for _, path := range []string{"/v1/config", "/v1/status", "/v1/overview", "/v1/errors", "/v1/bots"} {
			c.lacks(c.Get("joe", path), "sesame")
		}
		for _, id := range c.Alive() {
			c.lacks(c.Nodes[id].Proc.Log(), "sesame")
		}
		bundle := c.unzipped(c.Get("joe", "/v1/debug/bundle?seconds=0"))
		c.Wants("the bundle", 0, 0, bundle, "worker_reruns")
		c.lacks(bundle, "sesame")

		owner := strings.TrimSpace(c.OK("joe", "admin-token", "create", "owner", "--right", "admin"))
		for _, right := range []string{"deploy", "operator"} {
			c.Admin = owner
			c.Admin = strings.TrimSpace(c.OK("joe", "admin-token", "create", right, "--right", right))
			set(old, 1, "admin", "alert_webhook")
			set("", 1, "admin", "alert_webhook=default")
			if right == "deploy" {
				set("", 1, "operator", "worker_reruns=never")
				set("", 1, "operator", "alert_error_text=false")
			}
		}

		c.Kill9("mike")
		c.Kill9("robert")
		next("**down**") // without a quorum
	})
}

func TestNodesWithDifferentWebhooks(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, testcluster.FewGuilds(1))
		flagged, next := c.listenForAlerts("open-sesame")
		c.Start("joe", "--bootstrap", "--alert-webhook-file", c.File("webhook", flagged))
		c.Start("mike")
		c.Join("mike", "joe")
		c.WaitReady()
		c.Wants("the problem", 0, 0, c.differingFlags(), ") on joe; off on mike", "`botnode config set alert_webhook`")
		c.lacks(c.OK("mike", "status", "--json")+c.OK("mike", "config", "get"), "sesame")
		c.OK("mike", "config", "set", "alert_webhook=off")
		c.matches("mike", `alert_webhook +off +the bot's`, "config", "get")
		if left := c.differingFlags(); left != "" {
			t.Errorf("with the setting: %s", left)
		}
		c.OK("mike", "config", "set", "alert_webhook=default")
		c.Kill9("mike")
		next("**down**")
	})
}
