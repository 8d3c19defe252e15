//go:build workers && linux

package workers

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/goal"
	"github.com/botnode/botnode/internal/testkit/wait"
)

var canaryFlag = flag.Duration("canary", 0, "--worker-canary of the tests that deploy bad releases; 0 for their own")

// shortCanary is enough if the canary gets a dozen commands a second, or if its release crashes.
const shortCanary = 3 * time.Second

// canaryTime is how long TestCanary has a good release watched. In its long form the trouble that must not be blamed on
// the release comes only about once a second, and three users have to meet it.
func canaryTime() time.Duration {
	if testing.Short() {
		return cmp.Or(*canaryFlag, shortCanary)
	}
	return cmp.Or(*canaryFlag, 15*time.Second)
}

// closeGate makes the bot wait at a gate, until the function that it returns is called.
func (s *site) closeGate(name string) (open func()) {
	path := s.path("hold-" + name + ".log")
	s.Must(os.WriteFile(path, nil, 0o600))
	return func() { s.Must(os.Remove(path)) }
}

// canaryCase is a deploy, and what becomes of it. It returns when the deploy has ended.
type canaryCase struct {
	name string
	// isShort is set for the cases of the short form.
	isShort bool
	deploy  func(b *spreadBot, version string)
}

var canaryCases = []canaryCase{
	{"throws", true, func(b *spreadBot, version string) { b.failsInCanary(version, "TypeError") }},
	{"catches", false, func(b *spreadBot, version string) { b.failsInCanary(version, "caught: TypeError") }},
	{"silent", false, func(b *spreadBot, version string) { b.failsInCanary(version, "answers nobody") }},
	{"ignores", false, func(b *spreadBot, version string) { b.failsInCanary(version, "answers nobody") }},
	{"service-refuses", true, func(b *spreadBot, version string) {
		// Each deploy has a command of its own, since the old release would excuse an error that it has had before.
		defer b.commands(10, version).stop()
		b.passesDespite(version, func() func() { return b.closeGate("refusal-" + version) })
	}},
	{"service-hangs", false, func(b *spreadBot, version string) {
		defer b.commands(10, version).stop() // the canary hasn't answered this one yet
		open := b.closeGate("service")
		b.passesDespite(version, func() func() { return open })
	}},
	{"user-retries", false, func(b *spreadBot, version string) {
		b.passesDespite(version, func() func() {
			channel := b.channelOf(b.total-1, b.total)
			return b.repeat(3, func(int) error {
				_, err := b.Sim.Interact(sim.Interact{Channel: channel, User: b.user(1, channel), Name: "broken"})
				return err
			})
		})
	}},
}

// failsInCanary deploys a version that has to be rolled back after one part, with evidence in `botnode errors`.
func (b *spreadBot) failsInCanary(version, listedAs string) {
	b.T.Helper()
	before := len(b.calls.read())
	// The verdict ends this deploy, so the default time costs nothing. A busy canary needs seconds to report errors.
	b.OK(b.living(), "config", "set", fmt.Sprint("worker_canary=", cmp.Or(*canaryFlag, time.Minute)))
	defer b.OK(b.living(), "config", "set", "worker_canary=default")
	b.setVersion(version)
	said := b.run(exitCrashed, "deploy", "--now")
	lastShard := fmt.Sprint(b.total - 1)
	if restarted := b.restartedSince(before, true); !slices.Equal(restarted, []string{lastShard, lastShard}) {
		b.T.Errorf("%s: the processes of shards %v were restarted", version, restarted)
	}
	verdict := regexp.MustCompile(`release (\d+).* failed in its first part: .*users have (?:met error (\w+)|waited)`)
	m := verdict.FindStringSubmatch(said)
	if m == nil {
		b.T.Fatalf("%s: the deploy quotes no evidence:\n%s", version, said)
	}
	wait.For(b.T, "the list of errors has the evidence", func() error { return b.says(listedAs, "errors") })
	if release, group := m[1], m[2]; group != "" {
		b.Must(b.says("users in release "+release, "errors", group))
	}
}

// passesDespite deploys a good version, with trouble from the canary's start until its verdict.
func (b *spreadBot) passesDespite(version string, beginTrouble func() (end func())) {
	b.T.Helper()
	b.setVersion(version)
	deploy := b.begin(b.living(), "deploy", "--now")
	hasSaid := func(text string) func() error {
		return func() error { return wait.That(strings.Contains(deploy.Log(), text), "%s", deploy.Log()) }
	}
	wait.Within(b.T, "the canary serves", 3*wait.Patience, hasSaid("it is the canary"))
	end := beginTrouble()
	wait.Within(b.T, "the next part follows", canaryTime()+2*wait.Patience, hasSaid(fmt.Sprintf("part %d: ", b.total-2)))
	end()
	if code := b.exitCode(deploy); code != 0 {
		b.T.Fatalf("%s: exit code %d:\n%s", version, code, deploy.Log())
	}
}

// TestCanary deploys each kind of good and bad release as often as -times says. -stops chooses among them.
func TestCanary(t *testing.T) {
	total, perSecond := 3, 10
	if testing.Short() {
		total, perSecond = 2, 40
	}
	b := newSpreadBot(t, []string{"node", "shards.js"}, "manager", total, total,
		fmt.Sprint("--worker-canary=", canaryTime()))
	messages := b.messages()
	commands := b.commands(perSecond, "work")
	for _, c := range canaryCases {
		if !isChosen(c.name) || (testing.Short() && !c.isShort) {
			continue
		}
		var took []time.Duration
		for round := range *times {
			began := time.Now()
			c.deploy(b, fmt.Sprint(c.name, "-", round))
			took = append(took, time.Since(began).Round(time.Second))
		}
		t.Logf("FIGURE %s: %d deploys have ended as they should, after %v, at most %v",
			c.name, len(took), goal.Median(took), slices.Max(took))
	}
	commands.stop()
	b.finishAfterAbsences(messages)
}
