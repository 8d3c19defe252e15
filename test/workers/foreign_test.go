//go:build workers && linux

package workers

import (
	"flag"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/wait"
)

var (
	foreignCommand = flag.String("bot", "", "the command of a bot that TestForeignBot runs")
	foreignDir     = flag.String("bot.dir", "", "its folder")
	foreignEnv     = flag.String("bot.env", "", "its environment, as NAME=VALUE with spaces between them")
	foreignTrigger = flag.String("bot.trigger", "!ping", "a message that it answers, or /NAME for a slash command")
	foreignRate    = flag.Int("bot.rate", 5, "triggers a second")
)

// triggers starts messages or commands for a bot whose answers don't say what they answer. So each question has a
// channel of its own, until the channels are used up.
func (s *site) triggers(perSecond int, trigger string) *load {
	if name, isCommand := strings.CutPrefix(trigger, "/"); isCommand {
		return s.commands(perSecond, name)
	}
	l := &load{site: s, answered: func(questions []question, p sim.Posted) int {
		for i, q := range slices.Backward(questions) {
			if q.channel == p.Channel && q.at.Before(p.At) {
				return i
			}
		}
		return -1
	}}
	return l.ask(perSecond, func(i int, channel sim.ID) (sim.ID, error) {
		return s.say(sim.Say{Channel: channel, User: s.user(i, channel), Content: trigger})
	})
}

// Any bot is judged by its answers: each question gets as many as one got before the first stop, unless it was
// interrupted. Commands are only counted if no process ran within Discord's three seconds, or if a rerun repeats a
// follow-up that was in flight at a node's death.
func TestForeignBot(t *testing.T) {
	if *foreignCommand == "" {
		t.Skip("it needs a bot of your own: -bot COMMAND")
	}
	s := newSite(t, 100)
	o := setup{command: strings.Fields(*foreignCommand), dir: *foreignDir, env: strings.Fields(*foreignEnv)}
	if !strings.HasPrefix(*foreignTrigger, "/") {
		o.flags = replayingAll()
	}
	c := newCluster(s, o)
	wait.For(c.T, "the cluster is well", c.well)
	l := s.triggers(*foreignRate, *foreignTrigger)
	l.served(0)
	l.served(10 * time.Second) // by then the cluster has the bot's intents on all shards
	first := len(l.read())
	l.served(2 * time.Second)
	want := len(l.read()[first].answers)
	if want == 0 {
		t.Fatal("the bot doesn't answer every question even without a stop: try a lower -bot.rate")
	}

	outages := c.disturb(l, allStops...)
	asked := len(l.read())
	l.served(5 * time.Second)
	l.stop()
	questions := l.read()[first:asked]
	late, doubled := 0, 0
	if strings.HasPrefix(*foreignTrigger, "/") {
		questions = slices.DeleteFunc(questions, func(q question) bool {
			switch {
			case len(q.answers) == 0 && slices.ContainsFunc(outages, q.meets(stop.pauses)):
				late++
			case len(q.answers) > want && c.hasReruns() && slices.ContainsFunc(outages, q.meets(stop.losesNode)):
				doubled++
			default:
				return false
			}
			return true
		})
	}
	t.Logf("FIGURE %d stops, %d questions with %d answers each; %d commands came too late, %d have two follow-ups",
		len(outages), asked-first, want, late, doubled)
	for i, q := range questions {
		questions[i].answers = slices.DeleteFunc(slices.Clone(q.answers), isNotice)
	}
	s.Must(shownUnlessInterrupted(questions, want, c.mayBeMissing()))
}

// pauses reports whether the old process ends before the new one is ready.
func (s stop) pauses() bool {
	canOverlap := s.name == deploy.name || s.name == rolling.name
	return !canOverlap || !strings.Contains(*nodeFlags, workerOverlap)
}
