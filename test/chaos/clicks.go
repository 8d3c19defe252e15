//go:build unix

package chaos

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/testkit/testworker"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// A community's member clicks on a message just before deleting it, so a worker that is away skips the click. A click
// that a node has acknowledged has to run, or else its user is told and the list of errors has it.

// interactionClick is Discord's number for a click.
const interactionClick = 3

// click is a member's click.
type click struct {
	id sim.ID
	at time.Time
}

func clickJob(id any) string { return fmt.Sprint("click/", id) }

func (c *community) click(user sim.ID, message *sim.Said) (*sim.Interacted, error) {
	sent, err := c.r.cluster.Sim.Interact(sim.Interact{
		Type: interactionClick, Channel: message.Channel, Message: message.ID, User: user,
		Data: map[string]any{"custom_id": "close"},
	})
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.clicks = append(c.clicks, click{sent.ID, time.Now()})
	return sent, nil
}

// onInteraction answers a click with a deferred update, which shows nothing.
func (p *workerProgram) onInteraction(e *testworker.Event) error {
	var interaction struct {
		ID, Token string
		Type      int
	}
	if err := json.Unmarshal(e.Data, &interaction); err != nil {
		return err
	}
	if interaction.Type != interactionClick {
		return p.onCommand(e)
	}
	return p.work(e, workerJob{name: clickJob(interaction.ID), answer: func() error {
		path := "/interactions/" + interaction.ID + "/" + interaction.Token + "/callback"
		return p.Request(e, http.MethodPost, path, map[string]any{"type": deferral.DeferredUpdate})
	}})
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

// judgeClicks checks that no acknowledged click has ended in silence, and that none was called skipped after its run.
func (r *run) judgeClicks(ctx context.Context) {
	acknowledged := r.commands.acknowledged()
	isSilent := func(x click) bool {
		_, hasBegun := r.worker.lastRun(clickJob(x.id))
		return acknowledged[x.id] && !hasBegun && len(r.toldOf(x)) == 0 && !r.restoredMeanwhile(x.at, nil)
	}
	_ = wait.Try(2*answerLimit, func() error { // the loop below reports those that stay silent
		return wait.That(!slices.ContainsFunc(r.clicks(), isSilent), "a click is silent")
	})
	mustBeListed := 0
	for _, x := range r.clicks() {
		if isSilent(x) {
			r.violate("the click %v of %.1fs was acknowledged, and has ended in silence", x.id, r.since(x.at))
		}
		told := r.toldOf(x)
		if len(told) == 0 || told[0].Content != deferral.Unanswered {
			continue // the judges of stops and of interruptions see to the other notices
		}
		r.did("skip-click")
		// A node may be lost before it has reported a run, or an error.
		mayLoseReport := r.mayLoseNode(span{x.at, told[0].At.Add(commitTime)})
		if _, hasBegun := r.worker.lastRun(clickJob(x.id)); hasBegun && !mayLoseReport {
			r.violate("the click %v of %.1fs has run, and its user is told that it hasn't", x.id, r.since(x.at))
		}
		if len(told) > 1 && !r.mayLoseResponse(told[0].At) {
			r.violate("the user of the click %v of %.1fs is told %d times", x.id, r.since(x.at), len(told))
		}
		if !mayLoseReport && len(r.restorations()) == 0 { // a restore brings an older list back
			mustBeListed++
		}
	}
	if err := wait.Try(answerLimit, func() error { return r.listsSkippedClicks(ctx, mustBeListed) }); err != nil {
		r.violate("the list of errors: %v", err)
	}
}

func (r *run) listsSkippedClicks(ctx context.Context, want int) error {
	groups, err := r.cluster.nodes[0].client.Errors(ctx, "")
	if err != nil {
		return err
	}
	listed := 0
	for _, g := range groups {
		isOfClicks := g.Kind == api.ErrorUnanswered && g.Latest.Handler == discord.EventInteractionCreate
		if isOfClicks && strings.Contains(g.Latest.Message, "was deferred") {
			listed += g.Count
		}
	}
	return wait.That(listed >= want, "it has %d of the %d clicks that were deferred and skipped", listed, want)
}
