//go:build unix

package chaos

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/testkit/testworker"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// A community's members click on messages and submit forms. A deferral of those shows nothing, and closes the form. So
// by default a node sends one only for a listener that is running. Whatever was acknowledged has to run, or else its
// user is told.

// Discord's numbers for a click and for a submitted form.
const (
	interactionClick = 3
	interactionForm  = 5
)

// The ids of buttons. The listener of slowButton answers so late that a node has to defer for it.
const (
	quickButton = "close"
	slowButton  = "archive"
)

// click is a member's click or form.
type click struct {
	id    sim.ID
	guild sim.ID
	at    time.Time
}

func clickJob(id any) string { return fmt.Sprint("click/", id) }

func (c *community) click(user sim.ID, message *sim.Said, button string) (*sim.Interacted, error) {
	return c.interact(sim.Interact{
		Type: interactionClick, Channel: message.Channel, Message: message.ID, User: user,
		Data: map[string]any{"custom_id": button},
	})
}

func (c *community) submitForm(user sim.ID) error {
	_, err := c.interact(sim.Interact{
		Type: interactionForm, Guild: c.guild, User: user, Data: map[string]any{"custom_id": "report"},
	})
	return err
}

func (c *community) interact(in sim.Interact) (*sim.Interacted, error) {
	sent, err := c.r.cluster.Sim.Interact(in)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.clicks = append(c.clicks, click{sent.ID, c.guild, time.Now()})
	return sent, nil
}

// onInteraction answers a click with a deferred update, which shows nothing, and a form with a private message.
func (p *workerProgram) onInteraction(e *testworker.Event) error {
	var interaction struct {
		ID, Token string
		Type      int
		Data      struct {
			Button string `json:"custom_id"`
		}
	}
	if err := json.Unmarshal(e.Data, &interaction); err != nil {
		return err
	}
	answer := map[string]any{"type": deferral.DeferredUpdate}
	switch interaction.Type {
	case interactionClick:
	case interactionForm:
		answer["type"] = callbackMessage
		answer["data"] = map[string]any{"content": "thanks", "flags": flagEphemeral}
	default:
		return p.onCommand(e)
	}
	j := workerJob{name: clickJob(interaction.ID), answer: func() error {
		return p.Request(e, http.MethodPost, "/interactions/"+interaction.ID+"/"+interaction.Token+"/callback", answer)
	}}
	if interaction.Data.Button == slowButton {
		j.takes = answerWindow
	}
	return p.work(e, j)
}

func (r *run) clicks() (all []click) {
	for _, c := range r.communities {
		c.mu.Lock()
		all = append(all, c.clicks...)
		c.mu.Unlock()
	}
	return all
}

// toldOf returns what a click's user was shown.
func (r *run) toldOf(x click) []sim.Posted {
	return slices.DeleteFunc(r.cluster.Sim.Ledger().Posted(), func(p sim.Posted) bool { return p.Interaction != x.id })
}

// judgeClicks checks that no acknowledged click has ended in silence, that none was called skipped after its run, and
// that no node has deferred one which no listener was running.
func (r *run) judgeClicks() {
	acknowledged := r.commands.acknowledged()
	isSilent := func(x click) bool {
		_, hasBegun := r.worker.lastRun(clickJob(x.id))
		return acknowledged[x.id] && !hasBegun && len(r.toldOf(x)) == 0 && !r.restoredMeanwhile(x.at, nil)
	}
	_ = wait.Try(2*answerLimit, func() error { // the loop below reports those that stay silent
		return wait.That(!slices.ContainsFunc(r.clicks(), isSilent), "a click is silent")
	})
	for _, x := range r.clicks() {
		if isSilent(x) {
			r.violate("the click %v of %.1fs was acknowledged, and has ended in silence", x.id, r.since(x.at))
		}
		if !r.o.replaysAll && acknowledged[x.id] && r.wasDeferredForNobody(x) {
			r.violate("the click %v of %.1fs was deferred, though no listener was running it", x.id, r.since(x.at))
			r.worker.logRuns(clickJob(x.id))
		}
		told := r.toldOf(x)
		if len(told) == 0 || told[0].Content != deferral.Unanswered {
			continue // the judges of stops and of interruptions see to the other notices
		}
		// A node may be lost before it has reported a run, and a listener's answer may be lost with a request.
		run, hasBegun := r.worker.lastRun(clickJob(x.id))
		if hasBegun && run.err == nil && !r.mayLoseNode(span{x.at, told[0].At.Add(commitTime)}) {
			r.violate("the click %v of %.1fs has run, and its user is told that it hasn't", x.id, r.since(x.at))
		}
		if len(told) > 1 && !r.mayLoseResponse(told[0].At) {
			r.violate("the user of the click %v of %.1fs is told %d times", x.id, r.since(x.at), len(told))
		}
	}
}

// wasDeferredForNobody reports whether an acknowledged click had its first answer before any listener began it. The
// notice of a stop is no deferral. And if a process was lost just as it got the click, no node knows whether it began.
func (r *run) wasDeferredForNobody(x click) bool {
	records := r.cluster.Sim.Ledger().Interactions()
	i := slices.IndexFunc(records, func(y sim.InteractionRecord) bool { return y.ID == x.id })
	answeredAt := records[i].Answered
	if run, hasBegun := r.worker.firstRun(clickJob(x.id)); hasBegun && !run.began.After(answeredAt) {
		return false
	}
	if told := r.toldOf(x); len(told) > 0 && told[0].Content == api.DefaultNotice {
		return false
	}
	waiting := span{x.at, answeredAt}
	wasLost := func(p presence) bool { return waiting.meets(span{p.to, p.to}) && r.mayInterruptWorker(waiting) }
	return !slices.ContainsFunc(r.worker.presences(discord.Snowflake(x.guild), 0), wasLost)
}
