//go:build unix

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/testkit/testbot"
)

const (
	// commandEvery is the time between two slash commands.
	commandEvery = 900 * time.Millisecond
	// commandPrefix begins the key that counts how often a command has taken effect.
	commandPrefix = "command/"
	// answerWindow is how long Discord waits for an interaction's first answer.
	answerWindow = 3 * time.Second
)

// command is a slash command that a user has run.
type command struct {
	said
	name  string
	id    sim.ID
	token string
}

// commands are the slash commands of a run. The worker answers them if there is one, and else handlers in Go.
type commands struct {
	r   *run
	all []command // only the method run writes it, and the judge reads it afterwards
}

// run has users run commands until the faults are over.
func (c *commands) run(ctx context.Context) {
	rng := rand.New(rand.NewPCG(c.r.o.seed, 5))
	names := []string{testbot.QuickCommand, testbot.SlowCommand, testbot.DrawCommand, testbot.DrawCommand}
	if !c.r.o.worker {
		names = append(names, testbot.BusyCommand)
	}
	for n := 1; sleep(c.r.done, commandEvery) && ctx.Err() == nil; n++ {
		if c.r.isIdle() {
			continue
		}
		x := command{said: said{n: n, shard: rng.IntN(c.r.o.shards), at: time.Now()}, name: names[rng.IntN(len(names))]}
		guilds := c.r.books.guilds[x.shard]
		guild := guilds[rng.IntN(len(guilds))]
		x.guild = guild.String()
		sent, err := c.r.cluster.Sim.Interact(sim.Interact{
			Guild: guild, Name: x.name,
			Options: []map[string]any{{"name": "n", "type": 4, "value": n}},
		})
		if err != nil {
			c.r.violate("the simulator: %v", err)
			return
		}
		x.id = sent.ID
		x.token = sent.Token
		x.delivered = sent.Delivered > 0
		c.all = append(c.all, x)
	}
}

// acknowledged returns the commands of which Discord has accepted a first answer, which may be a deferral.
func (c *commands) acknowledged() map[sim.ID]bool {
	ids := map[sim.ID]bool{}
	for _, record := range c.r.cluster.Sim.Ledger().Interactions() {
		ids[record.ID] = record.Acked
	}
	return ids
}

// judge compares what users were shown with how often each command has taken effect.
func (c *commands) judge(effects map[string]int) {
	runsOnce := c.r.o.runsListenersOnce()
	if runsOnce {
		c.awaitNotices()
		c.judgeAnswersStay()
	}
	shown := c.r.posts()
	acknowledged := c.acknowledged()
	jobs := map[sim.ID]string{}
	for _, x := range c.all {
		if acknowledged[x.id] {
			c.r.result.commands++
		}
		job := commandJob(x.n)
		jobs[x.id] = job
		for _, problem := range c.problemsOf(x, shown, acknowledged[x.id], effects[job]) {
			c.r.violate("/%s %d of %.1fs, on shard %d: %s", x.name, x.n, c.r.since(x.at), x.shard, problem)
			c.r.worker.logRuns(job)
			c.logRequests(x)
		}
	}
	clicks := c.r.clicks()
	for _, p := range c.r.cluster.Sim.Ledger().Posted() {
		word, _, _ := strings.Cut(p.Content, " ")
		mayGetNotice := runsOnce || c.r.worker.hasFailedForGood(jobs[p.Interaction])
		isNoticeOfWorker := p.Content == api.DefaultNotice || (isNotice(p) && mayGetNotice)
		isOfAnswer := slices.Contains([]string{"answer", "follow-up", "poll", "…"}, word)
		isExpected := isNoticeOfWorker || isOfAnswer || c.rightlySaysUnanswered(p)
		isOfClick := slices.ContainsFunc(clicks, func(x click) bool { return x.id == p.Interaction })
		if p.Interaction != 0 && !isExpected && !isOfClick {
			c.r.violate("a user is told at %.1fs: %q", c.r.since(p.At), p.Content)
			c.r.worker.logRuns(jobs[p.Interaction])
		}
	}
}

// rightlySaysUnanswered reports whether a post says that the bot didn't respond, and that is so. An answer that a fault
// has delayed may still come, and has to remove the post.
func (c *commands) rightlySaysUnanswered(p sim.Posted) bool {
	if p.Content != deferral.Unanswered {
		return false
	}
	posted := c.r.cluster.Sim.Ledger().Posted()
	i := slices.IndexFunc(posted, func(other sim.Posted) bool {
		return other.Interaction == p.Interaction && strings.HasPrefix(other.Content, "answer ")
	})
	if i < 0 {
		return true
	}
	answeredAt := posted[i].At
	wasDelayed := answeredAt.After(p.At) && c.r.faultMayDelay(span{p.At.Add(-answerWindow), answeredAt})
	return wasDelayed && c.contentOf(p) == ""
}

func (c *commands) problemsOf(x command, shown posts, acknowledged bool, effects int) (problems []string) {
	answers := shown.of("answer", x.n)
	followUps := shown.of("follow-up", x.n)
	last := answers
	if x.name == testbot.DrawCommand {
		last = followUps
	}
	if effects > 1 {
		problems = append(problems, fmt.Sprintf("it has taken effect %d times", effects))
	}
	problems = append(problems, c.problemsOfEarlyStart(x, shown)...)
	if c.r.restoredMeanwhile(x.at, last) {
		return problems
	}
	if isRefused, ofStop := c.problemsOfStop(x); isRefused || len(ofStop) > 0 {
		return append(problems, ofStop...)
	}
	if len(answers) > 1 {
		problems = append(problems, fmt.Sprintf("its answer is shown %d times", len(answers)))
	}
	if len(followUps) > 1 && !c.r.mayLoseResponse(followUps[0]) {
		problems = append(problems, fmt.Sprintf("its follow-up is shown %d times", len(followUps)))
	}
	if len(answers) > 0 && effects == 0 {
		problems = append(problems, "it was answered, and hasn't taken effect")
	}
	isComplete := len(answers) > 0 && len(last) > 0
	job := commandJob(x.n)
	var mayBeIncomplete bool
	if c.r.o.runsListenersOnce() {
		problems = append(problems, c.problemsOfInterruption(x, answers, acknowledged)...)
		mayBeIncomplete = !c.r.worker.hasEnded(job)
	} else {
		// The cluster learns of a worker's own deferral from its node's report, or from the refusal of another node's.
		mayBeIncomplete = c.r.worker.wasInterruptedAtOnce(job) && !c.couldBeAcknowledged(x)
	}
	if acknowledged && !isComplete && !mayBeIncomplete && !c.r.worker.hasGivenUp(job) {
		problems = append(problems, fmt.Sprintf("it was acknowledged, and then got %d answers and %d follow-ups",
			len(answers), len(followUps)))
	}
	if !acknowledged && c.couldBeAcknowledged(x) {
		problems = append(problems, "it wasn't acknowledged in time, though its shard was served")
	}
	return problems
}

// problemsOfEarlyStart checks that the worker has begun a command only in a process that had loaded. The exception is a
// use after the login of a command that has never answered, and so may open a form.
func (c *commands) problemsOfEarlyStart(x command, shown posts) []string {
	if c.r.worker == nil {
		return nil
	}
	run, hasBegun := c.r.worker.firstRun(commandJob(x.n))
	if !hasBegun {
		return nil
	}
	timeline := run.start.Timeline()
	if !timeline.LoadedAt.IsZero() && !run.began.Before(timeline.LoadedAt) {
		return nil
	}
	hasAnswered := slices.ContainsFunc(c.all, func(other command) bool {
		answers := shown.of("answer", other.n)
		return other.name == x.name && len(answers) > 0 && answers[0].Add(second).Before(run.began)
	})
	isNew := x.at.Add(second).After(timeline.IdentifiedAt)
	if isNew && !hasAnswered {
		return nil
	}
	return []string{"it has begun before its process had loaded"}
}

// logRequests writes the requests that Discord has got for a command to the test's log.
func (c *commands) logRequests(x command) {
	for _, request := range c.r.cluster.Sim.Ledger().Requests() {
		if strings.Contains(request.Path, x.id.String()) || strings.Contains(request.Path, x.token) {
			c.r.o.logf("%7.1fs  %s %s from %s: status %d, code %d", c.r.since(request.At), request.Method,
				request.Bucket, request.Remote, request.Status, request.Code)
		}
	}
}

// couldBeAcknowledged reports whether the cluster had every chance to acknowledge a command while Discord waited for
// the first answer.
func (c *commands) couldBeAcknowledged(x command) bool {
	window := span{x.at, x.at.Add(answerWindow)}
	if !x.delivered || !c.r.books.answeredPromptly(x.shard, window) || c.r.faultMayDelay(window) {
		return false
	}
	gaps := c.r.books.withheldBy(c.r.cluster.Sim.Ledger())
	return !slices.ContainsFunc(gaps, func(w withheld) bool { return w.has(x.said) })
}

// storedEffects returns how often the handlers in Go have counted each command.
func (c *commands) storedEffects(ctx context.Context) map[string]int {
	effects := map[string]int{}
	for key, value := range c.r.keys(ctx, commandPrefix) {
		effects[key], _ = strconv.Atoi(value) // the bot adds to them
	}
	return effects
}

// faultMayDelay reports whether a fault may have made an event or a request seconds late in a span of time.
func (r *run) faultMayDelay(s span) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.records, func(x record) bool {
		if x.kind.ofWorker || x.kind.name == "route" {
			return false // the nodes defer while the worker is away, and two followers don't need each other
		}
		end := x.end
		if x.kind.ofDiscord() {
			end = end.Add(discordRest)
		}
		return x.begun.Before(s.to) && end.After(s.from)
	})
}

// mayLoseResponse reports whether the cluster may not have learned of a request that took effect at the given time.
// That happens if Discord has dropped the response, or if a node has died or fallen silent before the result was
// committed.
func (r *run) mayLoseResponse(at time.Time) bool {
	return r.faultMayDelay(span{at.Add(-second), at.Add(commitTime)})
}
