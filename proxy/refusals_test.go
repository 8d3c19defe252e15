package proxy

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/worker/link"
)

// refusals describes the requests that the node has refused, and the commands that are listed as unanswered.
func (r *recorded) refusals() (out []string) {
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, record := range r.records {
		for _, run := range record.Runs {
			if run.End == story.Unanswered {
				out = append(out, "unanswered")
			}
			for _, q := range run.Requests {
				if q.RefusedByNode() && run.End != story.Running {
					out = append(out, fmt.Sprintf("%s %s %d: %s", q.Method, q.Route, q.Status, q.Err))
				}
			}
		}
	}
	return out
}

func wantRefusals(t tb, r *recorded, want ...string) {
	t.Helper()
	if got := r.refusals(); !slices.Equal(got, want) {
		t.Errorf("recorded are\n%q, want\n%q", got, want)
	}
}

func TestNodesRefusalsAreRecorded(t *testing.T) {
	const callback = "POST /interactions/{id}/{token}/callback "
	onPlainWorker(t, "an answer", func(l *lateBed) {
		l.node.sendWithoutKey("POST", "/api/v8"+l.callback())
		l.pass(time.Minute)
		wantRefusals(l.t, &l.node.stories, callback+"400: Invalid API version specified (api_version)")
		wantRefusals(l.t, &l.node.errors)
	})
	onPlainWorker(t, "no answer", func(l *lateBed) {
		l.pass(time.Minute)
		wantRefusals(l.t, &l.node.errors, "unanswered")
	})
	onPlainWorker(t, "requests for no event", func(l *lateBed) {
		l.node.sendWithoutKey("GET", "/api/v10/gateway/bot", "Authorization", "Bot secret")
		l.node.sendWithoutKey("SECRET", "/api/v10/webhooks/undefined/secret", "Authorization", "Bot "+l.program.key)
		l.node.sendAsStranger("GET", "/api/v10/users/@me", "")
		l.node.sendWithoutKey("GET", "/api/v10/users/@me", "Origin", "https://example.org")
		wantRefusals(l.t, &l.node.errors,
			"GET /gateway/bot 401: it has neither the key from DISCORD_TOKEN nor a known interaction's token (client_key)",
			"OTHER /webhooks/undefined/{token} 405: Discord's API has no such method (method)")
	})
	onLateBed(t, "after a node's deferral", deferringWorker, func(l *lateBed) {
		l.use("command")
		l.pass(tooLate)
		l.wantRefused("edit:a", 10015)
		l.wantRefused("open:form", 10062)
		l.finish()
		wantRefusals(l.t, &l.node.stories,
			"PATCH /webhooks/{id}/{token}/messages/@original 404: "+
				"the program hasn't given the interaction its first answer yet",
			callback+"404: a node had deferred the interaction, so it can't open a form or an activity")
	})
	onLateBed(t, "a standby's write", lateOptions{settings: link.Settings{Standby: true}}, func(l *lateBed) {
		standby := l.nodes[1].supervise(bedSecret, l.settings).launch()
		standby.wantAnswer(tagged{}, "POST", sendPath, `{}`, "403")
		l.pass(time.Minute)
		got := l.nodes[1].errors.refusals()
		if len(got) != 1 || !strings.HasSuffix(got[0], "(worker_standby)") {
			l.t.Errorf("recorded are %q", got)
		}
	})
	onLateBed(t, "Discord's failure", deferringWorker, func(l *lateBed) {
		l.use("command")
		l.faulty[0].intercept(func(string) error { return errBroken })
		l.program.wantAnswer(l.running, "GET", sendPath, "", "discord_unreachable")
		l.faulty[0].intercept(func(string) error { return nil })
		l.finish()
		wantRefusals(l.t, &l.node.stories)
	})
}

// errorsWithoutAddon returns the end and the error of each run that is recorded for a worker without an add-on.
func (r *recorded) errorsWithoutAddon() (out []string) {
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, record := range r.records {
		for _, run := range record.Runs {
			if run.NoAddon && record.Event.Type == discord.EventInteractionCreate {
				out = append(out, fmt.Sprintf("%s: %s", run.End, run.Err))
			}
		}
	}
	return out
}

func TestUnansweredCommandGetsTheRefusalDuringItsWait(t *testing.T) {
	onPlainWorker(t, "another token", func(l *lateBed) {
		l.node.sendWithoutKey("GET", "/api/v10/users/@me", "Authorization", "Bot secret")
		l.pass(10 * time.Second)
		l.arrive("command") // it comes after the refusal
		l.program.gets(" INTERACTION_CREATE")
		l.pass(10 * time.Second)
		const refusal = "GET /users/@me %s401: " +
			"it has neither the key from DISCORD_TOKEN nor a known interaction's token (client_key)"
		want := []string{"done: ", "late: botnode refused " + fmt.Sprintf(refusal, "with status "), "done: "}
		if got := l.node.stories.errorsWithoutAddon(); !slices.Equal(got, want) {
			l.t.Errorf("recorded are\n%q, want\n%q", got, want)
		}
		wantRefusals(l.t, &l.node.stories) // or the list of errors would count it twice
		wantRefusals(l.t, &l.node.errors, fmt.Sprintf(refusal, ""), "unanswered", "unanswered")
	})
}

func TestExitAfterARefusedTokenNamesTheCure(t *testing.T) {
	onBed(t, bedOptions{nodes: 1, guilds: 1}, func(t *testing.T, b *bed) {
		n := b.nodes[0]
		s := n.supervise(bedSecret, link.Settings{})
		start := s.expect(link.OpStart)
		n.sendWithoutKey("GET", "/api/v10/gateway/bot", "Authorization", "Bot secret")
		_ = s.conn.Send(link.Message{Op: link.OpEnded, Copy: start.Copy, Why: "exit status 1: 401"})
		lastCrash := func() string {
			worker := n.worker()
			return worker.LastCrash()
		}
		wait.Until(t, "the crash", func() bool { return strings.Contains(lastCrash(), "401") })
		if got := lastCrash(); !strings.Contains(got, "program's token: take the token from DISCORD_TOKEN") {
			t.Errorf("the crash is %q", got)
		}
	})
}
