//go:build unix

package chaos

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testbot"
)

// Users vote in polls, whose messages show the count by an announced update. A later vote would repair a wrong count,
// so each poll gets votes only for a moment, and a run has many polls.

const (
	// pollEvery is the time between two polls.
	pollEvery = 1300 * time.Millisecond
	// votesAtOnce is how many users click a poll's button together.
	votesAtOnce = 3
)

// poll is a poll that a user has asked for. Its message may never have been posted.
type poll struct {
	n       int
	channel sim.ID
	at      time.Time
}

// hasPolls reports whether the run has polls, which need commands that handlers in Go answer.
func (o options) hasPolls() bool { return o.hasOrders() && !o.worker }

// runPolls has users ask for polls, and vote in the previous one, until the faults are over.
func (r *run) runPolls() {
	rng := rand.New(rand.NewPCG(r.o.seed, 23))
	var channels []sim.ID // of their own, since Discord forgets the old messages of a busy channel
	for _, guilds := range r.books.guilds {
		channel, err := r.cluster.Sim.CreateChannel(guilds[0], "polls")
		if err != nil {
			r.violate("the simulator: %v", err)
			return
		}
		channels = append(channels, channel)
	}
	for sleep(r.done, pollEvery) {
		if r.isIdle() {
			continue
		}
		n := len(r.polls)
		if n > 0 {
			r.vote(r.polls[n-1])
		}
		p := poll{n: n, channel: channels[rng.IntN(len(channels))], at: time.Now()}
		r.polls = append(r.polls, p)
		r.interact(sim.Interact{
			Channel: p.channel, Name: testbot.PollCommand,
			Options: []map[string]any{{"name": "n", "type": 4, "value": n}},
		})
	}
}

func (r *run) vote(p poll) {
	_, _, message := r.cluster.Sim.FindComponent(0, p.channel, testbot.PollKey(p.n))
	if message == 0 {
		return
	}
	for range votesAtOnce {
		r.interact(sim.Interact{
			Type: interactionClick, Channel: p.channel, Message: message,
			Data: map[string]any{"custom_id": testbot.PollKey(p.n), "component_type": 2},
		})
	}
}

func (r *run) interact(in sim.Interact) {
	if _, err := r.cluster.Sim.Interact(in); err != nil {
		r.violate("the simulator: %v", err)
	}
}

// textOf returns what a poll's message shows, or "" if there is none.
func (r *run) textOf(p poll) string {
	_, _, message := r.cluster.Sim.FindComponent(0, p.channel, testbot.PollKey(p.n))
	for _, raw := range r.cluster.Sim.History(p.channel) {
		var m struct {
			ID      sim.ID
			Content string
		}
		if err := json.Unmarshal(raw, &m); err != nil {
			r.violate("a message of the simulator: %v", err)
		}
		if m.ID == message {
			return m.Content
		}
	}
	return ""
}

// judgePolls checks that each message ends at its last committed update. A restore takes commits back, and so excuses
// the polls before it.
func (r *run) judgePolls(ctx context.Context) {
	stored := r.keys(ctx, testbot.PollPrefix)
	for _, p := range r.polls {
		votes, _ := strconv.ParseInt(stored[testbot.PollKey(p.n)], 10, 64) // 0 if there is no such key
		text := r.textOf(p)
		wasNeverPosted := text == "" && votes == 0
		if wasNeverPosted || r.restoredMeanwhile(p.at, nil) {
			continue
		}
		r.did("poll")
		if want := testbot.PollText(p.n, votes); text != want {
			r.violate("the message of %.1fs ends at %q, and its last committed update is %q", r.since(p.at), text, want)
		}
	}
}
