//go:build unix

package scenario

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/wait"
)

const (
	// ticketEvery is the mean time between two tickets, which then use half of the global limit.
	ticketEvery = 200 * time.Millisecond
	// inFlightMargin is how long after its answer a request still counts as in flight: the answer has to be committed.
	inFlightMargin = 100 * time.Millisecond
	// tooLate is the age from which an interaction without an answer will certainly get none.
	tooLate = 4 * time.Second
	// clock is how the runs print a time.
	clock = "15:04:05.000"
)

// ticketRun is a run of TestTicketsAreCreatedOnce.
type ticketRun struct {
	*cluster
	log     *requestLog
	tickets int
	// killedAt is when each process was killed, by its id.
	killedAt map[int]time.Time
	late     int // commands that were issued again
}

// TestTicketsAreCreatedOnce has a command create a channel, a role, a thread, an invite and a follow-up, and then
// fail once, while a random node is killed every two seconds. Only a request that was in flight at a kill may
// be sent again.
func TestTicketsAreCreatedOnce(t *testing.T) {
	run(t, func(t *testing.T) {
		r := &ticketRun{tickets: 50, killedAt: map[int]time.Time{}}
		if long() {
			r.tickets = 500
		}
		r.cluster, r.log = publicBots(t, sim.Options{Guilds: 60, Members: 10})
		seed := newSeed(t)

		issued := make(chan error, 1)
		go func() { issued <- r.issue(t.Context(), rand.New(rand.NewPCG(seed, 1))) }()
		r.killUntil(issued, rand.New(rand.NewPCG(seed, 2)))
		r.acknowledged()
		r.waitTimers()

		for _, kind := range []string{"channel", "role", "thread", "invite", "followup"} {
			r.judgeRequests(kind)
		}
		r.judgeChannels()
		r.SameDigests()
	})
}

// issue runs the command of each ticket until Discord has accepted an answer to it.
func (r *ticketRun) issue(ctx context.Context, rng *rand.Rand) error {
	guilds, open := r.Sim.GuildIDs(), map[sim.ID]int{}
	var todo []int
	for n := range r.tickets {
		todo = append(todo, n)
	}
	for len(todo)+len(open) > 0 {
		select {
		case <-time.After(time.Duration(rng.Int64N(int64(2 * ticketEvery)))):
		case <-ctx.Done():
			return ctx.Err()
		}
		for _, x := range r.Sim.Ledger().Interactions() {
			n, isOpen := open[x.ID]
			if !isOpen || !x.Acked && time.Since(x.At) < tooLate {
				continue
			}
			delete(open, x.ID)
			if !x.Acked {
				r.late++
				todo = append(todo, n)
			}
		}
		if r.late > 10*r.tickets {
			return fmt.Errorf("%d commands got no answer in time", r.late)
		}
		if len(todo) == 0 {
			continue
		}
		options := stringOptions("event", fmt.Sprint("e", todo[0]))
		x, err := r.Sim.Interact(sim.Interact{Guild: guilds[todo[0]%len(guilds)], Name: "ticket", Options: options})
		if err != nil {
			return err
		}
		open[x.ID], todo = todo[0], todo[1:]
	}
	return nil
}

// killUntil kills a random node and starts it again at once. The next kill waits until it is back.
func (r *ticketRun) killUntil(done <-chan error, rng *rand.Rand) {
	ids, began := slices.Sorted(maps.Keys(r.Nodes)), time.Now()
	for last := began; ; {
		select {
		case err := <-done:
			r.Must(err)
			kills := len(r.killedAt)
			mean := last.Sub(began) / time.Duration(max(1, kills))
			r.T.Logf("FIGURE tickets: %d tickets, %d kills, %v apart on average; %d late commands issued again",
				r.tickets, kills, mean.Round(time.Millisecond), r.late)
			return
		case <-time.After(time.Until(last.Add(killEvery))):
		}
		n := r.Nodes[ids[rng.IntN(len(ids))]]
		last = time.Now()
		r.killedAt[n.Proc.PID()] = last
		r.Kill9(n.ID)
		r.Launch(n)
		wait.For(r.T, n.ID+" is back", func() error {
			st, err := r.StatusAt(n.ID)
			return cmp.Or(err, wait.That(st.Leader != nil && !st.Stale, "it is stale, or knows no leader"))
		})
	}
}

// waitTimers waits until no timer is left, and so no announcement.
func (c *cluster) waitTimers() {
	c.T.Helper()
	wait.Within(c.T, "timers and announcements are done", 2*time.Minute, func() error {
		b := c.Bot()
		return wait.That(b.Timers.Waiting+b.Unacked == 0, "%d timers, %d events", b.Timers.Waiting, b.Unacked)
	})
}

// inFlight reports whether a request's process was killed before the answer, or within the margin after it.
// after is the time from the answer to the kill.
func (r *ticketRun) inFlight(q request) (after time.Duration, ok bool) {
	at, killed := r.killedAt[q.pid]
	after = at.Sub(q.answered)
	return after, killed && after <= inFlightMargin
}

// judgeRequests asserts that each ticket has an object of a kind, and that all before its last were in flight.
func (r *ticketRun) judgeRequests(kind string) {
	var created, unanswered, duplicates, answered int
	var margin time.Duration
	var missing, unexplained []string
	for n := range r.tickets {
		name := fmt.Sprintf("e%d-%s", n, kind)
		all := r.log.successes(name)
		if len(all) == 0 {
			missing = append(missing, name)
		}
		created += len(all)
		for i, q := range all {
			after, ok := r.inFlight(q)
			if ok && after <= 0 {
				unanswered++
			}
			if i == len(all)-1 {
				break
			}
			duplicates++
			if !ok {
				unexplained = append(unexplained, r.describe(name, q, all[i+1]))
			} else if after > 0 {
				answered++
				margin = max(margin, after)
			}
		}
	}
	r.T.Logf("FIGURE tickets, %s: %d created, %d duplicates, %d unexplained; "+
		"in flight at a kill: %d not yet answered, and %d duplicates answered at most %v before it",
		kind, created, duplicates, len(unexplained), unanswered, answered, margin.Round(100*time.Microsecond))
	none(r.T, "tickets have no "+kind, missing)
	none(r.T, "requests were sent again that no kill explains", unexplained)
}

func (r *ticketRun) describe(name string, first, again request) string {
	fate := "was never killed"
	if at, killed := r.killedAt[first.pid]; killed {
		fate = "was killed at " + at.Format(clock)
	}
	return fmt.Sprintf("%s: answered at %s, received again at %s (same process: %v); the first process %s",
		name, first.answered.Format(clock), again.received.Format(clock), first.pid == again.pid, fate)
}

// judgeChannels asserts that the store names each ticket's last channel, and that it shows one announcement.
func (r *ticketRun) judgeChannels() {
	items, err := r.Client(r.Leader()).KVList(r.T.Context(), "ticket/")
	r.Must(err)
	stored, shown := map[string]sim.ID{}, r.shown()
	for _, item := range items {
		stored[strings.TrimPrefix(item.Key, "ticket/")] = sim.ParseID(string(item.Value))
	}
	var wrong []string
	for n := range r.tickets {
		event := fmt.Sprint("e", n)
		channels, welcomes := r.log.successes(event+"-channel"), shown[event+"-welcome"]
		switch id := stored[event]; {
		case len(channels) == 0 || channels[len(channels)-1].id != id:
			wrong = append(wrong, fmt.Sprintf("%s: stored %v, not the last of %d channels", event, id, len(channels)))
		case len(welcomes) != 1 || welcomes[0].Channel != id:
			wrong = append(wrong, fmt.Sprintf("%s: channel %v, announcements %+v", event, id, welcomes))
		}
	}
	r.T.Logf("FIGURE tickets: %d of %d have their channel in the store, and one announcement in it",
		r.tickets-len(wrong), r.tickets)
	none(r.T, "tickets are wrong", wrong)
}
