//go:build workers && linux

package workers

import (
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// judgedBot is a project whose first release has answered /buy.
type judgedBot struct {
	*project
	file string
	// alerts has the bodies of the requests to the alert webhook, as its keys.
	alerts sync.Map
}

func newJudgedBot(t *testing.T, command []string) *judgedBot {
	s := newSite(t, 1)
	b := &judgedBot{file: strings.Replace(command[1], "bot", "judged", 1)}
	b.project = &project{dir: t.TempDir(), cluster: newCluster(s, setup{
		command: []string{command[0], b.file}, homes: true, oneHost: true, flags: []string{acceptDeploys},
	})}
	b.serveWebhook()
	b.createTokens()
	b.include(b.file)
	b.write("version", "good")
	b.run(0, "deploy")
	b.serving()
	b.sells()
	return b
}

// serveWebhook gives the bot an alert webhook on its nodes' own host, since one elsewhere would need TLS.
func (b *judgedBot) serveWebhook() {
	ln, err := b.System.(testcluster.Real).Net.Host(b.Nodes["joe"].Machine).Listen("tcp", "127.0.0.1:0")
	b.Must(err)
	webhook := &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		b.alerts.Store(string(body), true)
	})}
	go func() { _ = webhook.Serve(ln) }()
	b.T.Cleanup(func() { _ = webhook.Close() })
	url := "http://" + ln.Addr().String() + "/api/webhooks/1/token"
	wait.For(b.T, "the webhook is set", func() error { return b.Client("joe").SetAlertWebhook(b.T.Context(), url) })
}

// buy has each item asked for by another user.
func (b *judgedBot) buy(items ...string) (last sim.ID) {
	for user, item := range items {
		last = b.useAs(user, b.channels[0], sim.Interact{Name: "buy", Options: textOption("item", item)})
	}
	return last
}

func (b *judgedBot) sells() {
	b.T.Helper()
	use := b.buy("hat")
	wait.Until(b.T, "the bot answers", func() bool { return len(b.toldTo(use)) > 0 })
	if got := b.toldTo(use)[0].Content; got != "bought" {
		b.T.Fatalf("the bot answers %q", got)
	}
}

func (b *judgedBot) alertWith(text string) (found string) {
	for body := range b.alerts.Range {
		if body, _ := body.(string); strings.Contains(body, text) {
			found = body
		}
	}
	return found
}

func TestOwnerIsToldOfAReleaseThatBreaksACommand(t *testing.T) {
	t.Parallel()
	inEachLibrary(t, func(t *testing.T, command []string) {
		t.Parallel()
		b := newJudgedBot(t, command)
		b.write("version", "throws")
		b.run(0, "deploy", "--now")
		began := time.Now()
		b.buy("axe", "long bow", "boots")
		wait.Within(t, "the alert", time.Minute, func() error {
			return wait.That(b.alertWith("fails for its users") != "", "none has come")
		})
		t.Logf("FIGURE the alert came after %v", time.Since(began).Round(time.Second))

		named := []string{"release 2", "in buy at " + b.file + ":", "botnode rollback"}
		b.Wants("the alert", 0, 0, b.alertWith("fails for its users"), named...)
		b.Wants("the alert", 0, 0, b.alertWith("fails for its users"), "botnode rollback 1")
		problem := b.Problem("mike", "release_failing")
		b.Wants("the problem", 0, 0, problem.Message+problem.Hint, named...)
		if res := b.CLI("mike", "status", "--check"); res.Code == 0 {
			t.Errorf("the check passes:\n%s", res.Stdout)
		}
		b.awaitErrors("buy caught 3")

		b.Wants("the rollback", 0, 0, b.run(0, "rollback"), "release 1 serves")
		wait.For(t, "the problem has ended", b.well)
		b.sells()
	})
}

func TestWatchedReleaseThatBreaksACommandIsRolledBack(t *testing.T) {
	t.Parallel()
	command := discordJS.command(t)
	b := newJudgedBot(t, command)
	evidence := map[string]string{"throws": "(RangeError in buy at judged.js:13)", "hangs": "for an answer to /buy"}
	for version, want := range evidence {
		b.write("version", version)
		deploy := b.begin("joe", "deploy", "--now", "--watch", "2m")
		wait.For(t, "the watch", func() error {
			return wait.That(strings.Contains(deploy.Log(), "watching it"), "%s", deploy.Log())
		})
		b.buy("axe", "long bow", "boots")
		code := b.exitCode(deploy)
		b.Wants(version, code, exitCrashed, deploy.Log(), "fails for its users: 3 users", want, "and release 1 serves")
		t.Logf("the deploy has said:\n%s", deploy.Log())
		b.sells()
	}
}
