//go:build unix

package scenario

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/goal"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// useEvery is the time between two things that users do. Some of them are several events.
const useEvery = 100 * time.Millisecond

// refusalRun is a run of TestGuildsRefuse.
type refusalRun struct {
	*cluster
	log *requestLog
	rng *rand.Rand

	// served are the guilds that never refuse.
	served, refusing []*guild
	events           int
	questions        map[string]question // by event
	unshown          map[string]question // those that seem to have been refused
	expected         []expectation
}

// expectation is an answer that a guild which doesn't refuse must get once.
type expectation struct {
	name, kind  string
	due         time.Time
	interaction sim.ID
}

func (r *refusalRun) expect(g *guild, event string, interaction sim.ID, answers ...string) {
	if !slices.Contains(r.served, g) {
		return
	}
	for _, answer := range answers {
		e := expectation{event + "-" + answer, fmt.Sprint(answer, " of ", answers), time.Now(), interaction}
		if answer == "dm" {
			e.due = e.due.Add(time.Second) // publicBot's reminders are for a second later
		}
		r.expected = append(r.expected, e)
	}
}

// TestGuildsRefuse has 200 guilds use a bot. After a while a tenth of them refuses it in every way. That
// must not change the cluster's health or the others' service, and each refusal must cost one request.
func TestGuildsRefuse(t *testing.T) {
	run(t, func(t *testing.T) {
		r := &refusalRun{rng: rand.New(rand.NewPCG(newSeed(t), 0))}
		r.questions, r.unshown = map[string]question{}, map[string]question{}
		r.cluster, r.log = publicBots(t, sim.Options{Guilds: 200, Members: 12, Channels: guildChannels})
		for i, id := range r.Sim.GuildIDs() {
			if g := r.newGuild(id); i%10 == 0 {
				r.refusing = append(r.refusing, g)
			} else {
				r.served = append(r.served, g)
			}
		}
		r.WaitAll("all are healthy", func(st api.Status) error {
			return wait.That(st.Health == "ok", "%+v", st.Problems)
		})
		stopWatching := r.watchHealth()
		defer stopWatching()

		length := 30 * time.Second
		if long() {
			length = time.Hour
		}
		slowModes := []time.Duration{5 * time.Second, 30 * time.Second, 6 * time.Hour}
		began := time.Now()
		r.use(min(length/4, 2*time.Minute), r.uses())
		refusedFrom := time.Now()
		for i, g := range r.refusing {
			r.refuse(g, slowModes[i%len(slowModes)])
		}
		r.use(length, append(r.refusedUses(), r.uses()[2:]...))
		t.Logf("FIGURE refusals: %d events in %v, the first %v without refusals",
			r.events, time.Since(began).Round(time.Second), refusedFrom.Sub(began).Round(time.Second))
		wait.For(r.T, "the questions are answered", func() error {
			r.answerQuestions()
			return wait.That(len(r.questions) == 0, "%d are not shown", len(r.questions))
		})
		r.waitIdle()
		stopWatching()

		r.judgeAnswers(refusedFrom)
		r.judgeRefusals()
		r.judgePings()
		r.judgeLetters()
	})
}

// use has users use the bot for a while. Every third use is in a refusing guild, and is the next of a list.
// Every 30 seconds, and twice at least, another of those guilds gives the bot its rights back until the next change.
func (r *refusalRun) use(length time.Duration, inRefusing []func(*guild)) {
	tick := time.NewTicker(useEvery)
	defer tick.Stop()
	uses, steps := r.uses(), int(length/useEvery)
	changeEvery := max(1, min(steps/3, int(30*time.Second/useEvery)))
	var allowing *guild
	for step := range steps {
		<-tick.C
		r.answerQuestions()
		g := r.refusing[r.rng.IntN(len(r.refusing))]
		if step%3 == 0 {
			inRefusing[step/3%len(inRefusing)](g)
		} else {
			uses[r.rng.IntN(len(uses))](r.served[r.rng.IntN(len(r.served))])
		}
		if !g.refuses || (step+1)%changeEvery != 0 {
			continue
		}
		if allowing != nil {
			r.setRights(allowing, r.Sim.Deny)
		}
		allowing = g
		r.setRights(g, r.Sim.Allow)
	}
}

// waitIdle waits until the bot has had nothing to do, and no news from Discord, for a second.
func (r *refusalRun) waitIdle() {
	busy, events := time.Now(), 0
	wait.Within(r.T, "the bot is idle", 5*time.Minute, func() error {
		maps.Copy(r.questions, r.unshown) // one that was only late would wait for its answer
		clear(r.unshown)
		r.answerQuestions()
		b, sent := r.Bot(), len(r.Sim.Ledger().PostedFrom(events))
		if events += sent; b.Unacked+b.Timers.Waiting+sent > 0 {
			busy = time.Now()
		}
		return wait.That(time.Since(busy) > time.Second, "%d events, %d timers", b.Unacked, b.Timers.Waiting)
	})
}

// watchHealth asks each node for its status every second, until stop is called.
func (r *refusalRun) watchHealth() (stop func()) {
	ctx, cancel := context.WithCancel(r.T.Context())
	var polls, bad int
	var wg sync.WaitGroup
	wg.Go(func() {
		tick := time.NewTicker(time.Second)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
			case <-ctx.Done():
				return
			}
			for id := range r.Nodes {
				polls++
				if !r.healthy(id) {
					bad++
				}
			}
		}
	})
	return sync.OnceFunc(func() {
		cancel()
		wg.Wait()
		r.T.Logf("FIGURE refusals: health was ok at %d of %d polls", polls-bad, polls)
	})
}

func (r *refusalRun) healthy(id string) bool {
	st, err := r.StatusAt(id)
	if err == nil && st.Health == "ok" {
		return true
	}
	r.T.Errorf("%s: %s says %q (error %v): %+v", time.Now().Format(clock), id, st.Health, err, st.Problems)
	return false
}

// judgeAnswers asserts that the guilds that don't refuse got each answer once, and as fast as before others refused.
func (r *refusalRun) judgeAnswers(refusedFrom time.Time) {
	late := map[sim.ID]bool{}
	for _, x := range r.Sim.Ledger().Interactions() {
		late[x.ID] = !x.Acked
	}
	times := map[string][]time.Time{}
	for name, messages := range r.shown() {
		for _, p := range messages {
			times[name] = append(times[name], p.At)
		}
	}
	var wrong []string
	before, during := latencies{}, latencies{}
	for _, e := range r.expected {
		at := times[e.name]
		if strings.HasSuffix(e.name, "-ban") || strings.HasSuffix(e.name, "-role") {
			for _, q := range r.log.successes(e.name) {
				at = append(at, q.answered)
			}
		}
		switch {
		case len(at) != 1:
			wrong = append(wrong, fmt.Sprintf("%s, due at %s: %d times (interaction too late: %v)",
				e.name, e.due.Format(clock), len(at), late[e.interaction]))
		case e.due.Before(refusedFrom):
			before[e.kind] = append(before[e.kind], at[0].Sub(e.due))
		default:
			during[e.kind] = append(during[e.kind], at[0].Sub(e.due))
		}
	}
	none(r.T, "answers to guilds that don't refuse didn't come once", wrong)
	r.logLatency("before any guild refuses", before)
	r.logLatency("while guilds refuse", during)
	for kind := range before {
		if usual, now := goal.Median(before[kind]), goal.Median(during[kind]); now > 2*usual {
			r.T.Errorf("%s: the median has grown from %v to %v", kind, usual, now)
		}
	}
}

// latencies are the times of answers by their kind. Kinds take different numbers of requests, so the median of all would
// depend on their random mix.
type latencies map[string][]time.Duration

func (r *refusalRun) logLatency(when string, l latencies) {
	d := slices.Concat(slices.Collect(maps.Values(l))...)
	if len(d) == 0 {
		r.T.Fatalf("no answers %s", when)
	}
	slices.Sort(d)
	r.T.Logf("FIGURE refusals: the other %d guilds, %s: %d answers once each, p50 %d ms, p99 %d ms, max %d ms",
		len(r.served), when, len(d), d[len(d)/2].Milliseconds(), d[len(d)*99/100].Milliseconds(),
		d[len(d)-1].Milliseconds())
}

// judgeRefusals asserts that no request was sent again after a refusal. A 429 with a short wait is none.
func (r *refusalRun) judgeRefusals() {
	codes := map[int]int{}
	var invalid []time.Time
	var repeated []string
	refused := 0
	for name, requests := range r.log.all() {
		for i, q := range requests {
			if q.succeeded() {
				continue
			}
			codes[q.code]++
			if q.status == http.StatusForbidden || q.status == http.StatusTooManyRequests {
				invalid = append(invalid, q.answered)
			}
			if name == "" || q.status == http.StatusTooManyRequests && q.retryAfter <= rest.LongestSlowMode {
				continue
			}
			refused++
			if i < len(requests)-1 {
				repeated = append(repeated, fmt.Sprintf("%s: %d, code %d, at %s; again at %s",
					name, q.status, q.code, q.answered.Format(clock), requests[i+1].received.Format(clock)))
			}
		}
	}
	r.T.Logf("FIGURE refusals: %d refused requests, %d sent again; at most %d invalid requests in ten minutes; "+
		"failures by Discord's code: %v", refused, len(repeated), mostWithin(invalid, 10*time.Minute), codes)
	none(r.T, "refused requests were sent again", repeated)
	want := map[int]string{
		10003: "a deleted channel", 50007: "closed DMs", 50013: "a missing permission",
		50001: "a hidden channel", 160005: "a locked thread", 20016: "slow mode",
	}
	for code, what := range want {
		if codes[code] == 0 {
			r.T.Errorf("no request met %s", what)
		}
	}
}

// mostWithin returns the largest number of times that lie within one window.
func mostWithin(times []time.Time, window time.Duration) (most int) {
	slices.SortFunc(times, time.Time.Compare)
	first := 0
	for last, at := range times {
		for at.Sub(times[first]) > window {
			first++
		}
		most = max(most, last-first+1)
	}
	return most
}

func (r *refusalRun) judgePings() {
	var wrong []string
	users := 0
	for _, p := range r.Sim.Ledger().Posted() {
		if strings.HasPrefix(p.Pinged, "@") || strings.Contains(p.Pinged, "<@&") {
			wrong = append(wrong, p.Content+": "+p.Pinged)
		} else if p.Pinged != "" {
			users++
		}
	}
	r.T.Logf("FIGURE refusals: %d messages pinged users, %d a role or everyone", users, len(wrong))
	none(r.T, "messages pinged more than users", wrong)
	if users == 0 {
		r.T.Error("no user was pinged")
	}
}

func (r *refusalRun) judgeLetters() {
	client := r.Client(r.Leader())
	letters, err := client.DeadLetters(r.T.Context())
	r.Must(err)
	var dead []string
	for _, d := range letters {
		if !d.Refused {
			dead = append(dead, fmt.Sprintf("%+v", d))
		}
	}
	told, err := client.KVList(r.T.Context(), "refusals")
	r.Must(err)
	if len(told) != 1 {
		r.T.Fatal("the bot was told of no refusal")
	}
	r.T.Logf("FIGURE refusals: %d dead letters, %d refused letters; the bot was told of %s refusals",
		len(dead), len(letters)-len(dead), told[0].Value)
	none(r.T, "dead letters", dead)
}
