//go:build unix

package chaos

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testworker"
	"github.com/botnode/botnode/internal/testkit/wait"
)

func TestJudgeFindsABrokenRule(t *testing.T) {
	// The plants fill in their events.
	wantPausedChat := make([]string, 1)
	wantNewChat := make([]string, 1)
	findPlanted(t, map[string]planted{
		"a restart replays everything": {func(r *run) {
			r.cluster.OK(names[0], "config", "set", "worker_replay=all")
			r.whileAway(func() {
				c := r.communities[0]
				_, err := c.click(c.members[0], r.chat(c.members[0]), quickButton)
				r.cluster.Must(err)
			})
		}, []string{
			"it came during an absence, and has run", "it came after the login, and has waited",
			"was deferred, though no listener was running it",
		}, withWorker},
		"chat of a long pause runs": {func(r *run) {
			running := r.worker.running()
			running.Pause() // its node doesn't know, and so mutes nothing
			time.Sleep(second)
			wantPausedChat[0] = fmt.Sprint("the event chat/", r.chat(r.newMember()).ID)
			time.Sleep(longPause)
			running.Resume()
		}, wantPausedChat, withWorker},
		"chat from after the login stays out": {func(r *run) {
			r.whileAway(func() {})
			defer r.ignore(isOfCommunity)()
			wantNewChat[0] = fmt.Sprint("the event chat/", r.chat(r.newMember()).ID)
			time.Sleep(second)
		}, wantNewChat, withWorker},
		"an entitlement of an absence stays out": {func(r *run) {
			defer r.ignore(func(e *testworker.Event) bool { return e.Type == discord.EventEntitlementCreate })()
			r.whileAway(func() { r.cluster.Must(r.communities[0].buy(r.newMember(), 1000)) })
		}, []string{"the event entitlement/"}, withWorker},
		"a command runs after Discord has refused its deferral": {func(r *run) {
			r.happen(r.cluster.T.Context(), fault{kind: kindOf("rest-down"), length: 2 * answerWindow, seed: 1})
			time.Sleep(second)
			r.runAgain(commandJob(2))
		}, []string{"the user of command/2 of 1.8s saw it fail at 4.8s"}, withReruns},
		"a deferred command is skipped": {func(r *run) {
			defer r.ignore(func(e *testworker.Event) bool { return e.Type == discord.EventInteractionCreate })()
			r.whileAway(func() {})
		}, []string{"it has never begun, though no node of the worker was lost"}, withWorker},
		"an acknowledged click is skipped in silence": {func(r *run) {
			r.skipClick(`{"type":6}`)
		}, []string{"was acknowledged, and has ended in silence"}, withWorker},
	})
}

// Each of these faults lies just outside of something that a judge excuses.
func TestJudgeFindsWhatIsBesideAnExcuse(t *testing.T) {
	wantLateChat := make([]string, 1) // the plant fills in its message
	findPlanted(t, map[string]planted{
		"a message is muted long after a start in Discord's outage": {func(r *run) {
			kill := fault{kind: kindOf("worker-kill"), at: second}
			r.happen(r.cluster.T.Context(), fault{kind: kindOf("dc-outage"), length: 4 * second, then: []fault{kill}})
			time.Sleep(3 * answerLimit)
			defer r.ignore(isOfCommunity)()
			wantLateChat[0] = fmt.Sprint("the event chat/", r.chatAndDelete().ID)
		}, wantLateChat, withWorker},
		"a listener is cut short while another node is blocked": {func(r *run) {
			otherNode := func(r *run, rng *rand.Rand) (*node, error) {
				own, err := workersNode(r, rng)
				return r.cluster.nodes[(slices.Index(r.cluster.nodes, own)+1)%len(r.cluster.nodes)], err
			}
			r.whileBlocked(otherNode, func() { killAndEmptyFile(r, r.worker.hasUnfinishedRun) })
		}, []string{"was cut short"}, withWorker},
		"a listener that has succeeded runs again after its node was blocked": {func(r *run) {
			r.whileBlocked(workersNode, func() { time.Sleep(second) })
			r.runAgain(messageJob(4))
		}, []string{"has run message/4 at"}, withReruns},
		"a user who has an answer is told that there was none": {func(r *run) {
			options := []map[string]any{{"name": "n", "type": 4, "value": 1000}}
			sent, err := r.cluster.Sim.Interact(sim.Interact{Name: testbot.QuickCommand, Options: options})
			r.cluster.Must(err)
			time.Sleep(second)
			webhook := fmt.Sprintf("/webhooks/%d/%s", sim.BotID, sent.Token)
			r.postPastTheNodes(webhook, fmt.Sprintf(`{"content":%q}`, deferral.Unanswered))
		}, []string{"a user is told at"}, withWorker},
		"a handler takes effect for an expired command while no clock is wrong": {func(r *run) {
			r.inject(sim.Fault{Kind: "rest_error", Bucket: "interactions.callback", Status: 502, Count: 1000})
			time.Sleep(2 * answerWindow)
			r.inject(sim.Fault{Kind: "clear"})
			time.Sleep(answerLimit)
			now := strconv.FormatInt(time.Now().UnixMilli(), 10)
			r.cluster.OK(names[0], "kv", "put", testbot.BeganPrefix+"2", now)
		}, []string{"has expired, and a run that began"}, nil},
	})
}

// whileAway restarts the worker slowly, and does something while it has no process. It returns when the new one has
// loaded, and has had time for its backlog.
func (r *run) whileAway(do func()) {
	old := r.worker.running()
	_, end, err := restartSlowly(r, fault{})
	r.cluster.Must(err)
	defer end()
	wait.Until(r.cluster.T, "the old process has ended", func() bool { return !old.Alive() })
	do()
	wait.Until(r.cluster.T, "the new process has loaded", func() bool {
		running := r.worker.running()
		return running != nil && !running.Timeline().LoadedAt.IsZero()
	})
	time.Sleep(answerWindow)
}

// runAgain adds a run of a job to the books, which begins now.
func (r *run) runAgain(job string) {
	again, _ := r.worker.lastRun(job)
	again.began = time.Now()
	r.worker.mu.Lock()
	defer r.worker.mu.Unlock()
	r.worker.runs[job] = append(r.worker.runs[job], &again)
}

// ignore keeps some events from the worker's listeners.
func (r *run) ignore(matches func(*testworker.Event) bool) (end func()) {
	r.worker.ignores.Store(&matches)
	return func() { r.worker.ignores.Store(nil) }
}

func isOfCommunity(e *testworker.Event) bool {
	_, isOne := parseCommunityEvent(e.Type, e.Data)
	return isOne
}

func (r *run) newMember() sim.ID {
	user, err := r.cluster.Sim.Join(r.communities[0].guild)
	r.cluster.Must(err)
	return user
}

func (r *run) chat(author sim.ID) *sim.Said {
	message, err := r.cluster.Sim.Say(sim.Say{Guild: r.communities[0].guild, User: author, Content: "chat"})
	r.cluster.Must(err)
	return message
}

func (r *run) chatAndDelete() *sim.Said {
	message := r.chat(r.newMember())
	time.Sleep(second)
	r.cluster.Must(r.cluster.Sim.DeleteMessage(message.Channel, message.ID))
	time.Sleep(second)
	return message
}

// skipClick has a click get a first answer, and reach no listener.
func (r *run) skipClick(answer string) {
	c := r.communities[0]
	message := r.chat(c.members[0])
	defer r.ignore(func(e *testworker.Event) bool { return e.Type == discord.EventInteractionCreate })()
	sent, err := c.click(c.members[0], message, quickButton)
	r.cluster.Must(err)
	r.postPastTheNodes(fmt.Sprintf("/interactions/%d/%s/callback", sent.ID, sent.Token), answer)
	time.Sleep(second / 4)
}

func (r *run) postPastTheNodes(path, body string) {
	request := httptest.NewRequest(http.MethodPost, "/api/v10"+path, strings.NewReader(body))
	request.Header.Set("Content-Type", "application/json")
	response := httptest.NewRecorder()
	r.cluster.Sim.ServeHTTP(response, request)
	r.cluster.Must(wait.That(response.Code < http.StatusMultipleChoices, "Discord answers %s", response.Body))
}

// whileBlocked does something during a fault that the run knows of, in which Discord blocks a node.
func (r *run) whileBlocked(who chooser, do func()) {
	begin := func(r *run, f fault) (string, func(), error) {
		what, end, err := blocked(who)(r, f)
		r.cluster.Must(err)
		do()
		return what, end, nil
	}
	r.happen(r.cluster.T.Context(), fault{kind: &kind{name: "dc-block-planted", begin: begin}})
}
