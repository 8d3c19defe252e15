//go:build workers && linux

package workers

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/wait"
)

var standby = flag.Bool("standby", false, "run the nodes of TestListeners with --standby")

// trial is messages and changes, and the undisturbed copy that a bot is judged by.
type trial struct {
	*load
	undisturbed *recording
	stopChanges func()
}

// begin starts the load, and returns when each kind of change has been made.
func (s *site) begin(undisturbed *recording) *trial {
	s.T.Helper()
	l := s.messages()
	tr := &trial{load: l, undisturbed: undisturbed, stopChanges: s.changes(l)}
	for _, kind := range kinds {
		wait.For(s.T, "the undisturbed copy has seen each kind", func() error { return undisturbed.has(kind, 0) })
	}
	return tr
}

// end stops the load, and judges the calls when the bot and the undisturbed copy have seen everything.
func (tr *trial) end(calls *recording) verdict {
	tr.T.Helper()
	tr.stopChanges()
	tr.stop()
	// A bot's requests may overtake each other, so the first pass may come before other answers.
	for range 2 {
		tr.flush(calls)
	}
	if tr.undisturbed.has("error", 0) == nil {
		tr.T.Errorf("a listener of the undisturbed copy has failed: see %s", tr.undisturbed.path)
	}
	return compare(tr.undisturbed.read(), calls.read())
}

// flush has each channel answered once more, and waits until both bots have seen those answers.
func (tr *trial) flush(calls *recording) {
	tr.T.Helper()
	var words []string
	for _, channel := range tr.channels {
		word := fmt.Sprintf("last-%d-%d", time.Now().UnixNano(), channel)
		_, err := tr.Sim.Say(sim.Say{Channel: channel, Content: "!echo " + word})
		tr.Must(err)
		words = append(words, `"echo `+word)
	}
	for _, r := range []*recording{calls, tr.undisturbed} {
		for _, word := range words {
			wait.For(tr.T, "the last answers are seen", func() error { return r.mentions(word) })
		}
	}
}

// judge ends the trial, and checks the promise.
func (tr *trial) judge(c *cluster, outages []outage) {
	t := tr.T
	t.Helper()
	calls := c.calls
	v := tr.end(calls)
	unexpected := len(v.wrong)
	v.wrong = slices.DeleteFunc(v.wrong, func(c call) bool { return ofCrashedCopy(c, calls.read(), outages) })
	mayBeMissing := 0
	if !c.hasReruns() {
		mayBeMissing = interruptedBy(outages)
	}
	if err := v.errBeyond(mayBeMissing, tr.read()); err != nil {
		t.Error(err)
	}
	t.Logf("FIGURE %d messages, %d calls; %d errors in crashed copies; %d events were left undone, %d never begun",
		len(tr.read()), len(tr.undisturbed.read()), unexpected-len(v.wrong), v.undone(tr.read()), len(v.missing))
	var answers []time.Time
	for _, p := range tr.Sim.Ledger().Posted() {
		answers = append(answers, p.At)
	}
	for _, group := range byStop(outages) {
		var repeats []call
		for _, o := range group {
			repeats = append(repeats, during(o, v.repeats)...)
		}
		typical, longest := silences(group, answers)
		t.Logf("FIGURE %-11s %d times: %d calls repeated, %d events interrupted; silent for %v, at most %v",
			group[0].name, len(group), len(repeats), interruptedBy(group), typical, longest)
		if len(repeats) > 0 && (group[0].planned || !c.hasReruns()) {
			t.Errorf("%s has repeated calls: %s", group[0].name, describe(repeats))
		}
		if n := interruptedBy(group); n > 0 && group[0].planned {
			t.Errorf("%s has interrupted %d events", group[0].name, n)
		}
	}
	for _, o := range outages {
		v.repeats = slices.DeleteFunc(v.repeats, func(c call) bool { return o.covers(c.at) })
	}
	if len(v.repeats) > 0 {
		t.Errorf("calls were repeated without a stop: %s", describe(v.repeats))
	}
}

// ofCrashedCopy reports whether a call is an error in a process that a crash is about to end. Its requests fail if it
// outlives its node, or another process of its copy, by a moment.
func ofCrashedCopy(c call, calls []call, outages []outage) bool {
	began := calls[slices.IndexFunc(calls, func(first call) bool { return first.pid == c.pid })].at
	return c.kind == "error" && slices.ContainsFunc(outages, func(o outage) bool {
		return !o.planned && o.name != termWorker.name && o.covers(c.at) && began.Before(o.from)
	})
}

func during(o outage, calls []call) []call {
	return slices.DeleteFunc(slices.Clone(calls), func(c call) bool { return !o.covers(c.at) })
}

// shortStops deals the stops out between the bots.
var shortStops = map[string][]stop{
	discordJS.file: {killWorker, cutNode, killAll, rolling},
	discordPy.file: {termWorker, deploy, killNode, termAll},
}

// No other test runs beside this one. After each stop the bot must work off its backlog while the load goes on, and
// that takes most of two slow cores.
func TestListenersAreCalledAsIfTheBotNeverStopped(t *testing.T) {
	inEachLibrary(t, func(t *testing.T, command []string) {
		underEachPolicy(t, func(t *testing.T, flags []string) {
			s := newSite(t, 4)
			c := newCluster(s, setup{command: command, flags: replayingAll(flags...), standby: *standby})
			_, undisturbed := s.direct("undisturbed", command, "QUIET=1")
			c.serving()
			tr := s.begin(undisturbed)
			stops := allStops
			if testing.Short() {
				stops = shortStops[command[1]]
			}
			tr.judge(c, c.disturb(tr.load, stops...))
		})
	})
}

func TestListenersAreCalledOnceWithOverlap(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: a variant of TestListenersAreCalledAsIfTheBotNeverStopped")
	}
	t.Parallel()
	inEachLibrary(t, func(t *testing.T, command []string) {
		t.Parallel()
		s := newSite(t, 4)
		c := newCluster(s, setup{command: command, flags: replayingAll(workerOverlap), standby: *standby})
		_, undisturbed := s.direct("undisturbed", command, "QUIET=1")
		c.serving()
		tr := s.begin(undisturbed)
		tr.judge(c, c.disturb(tr.load, deploy, rolling))
	})
}

// This test has the load of TestListenersAreCalledAsIfTheBotNeverStopped, and so runs alone too.
func TestShardingManager(t *testing.T) { underEachPolicy(t, testShardingManager) }

func testShardingManager(t *testing.T, flags []string) {
	command := discordJS.command(t)
	s := newSite(t, 4)
	c := newCluster(s, setup{command: []string{"node", "manager.js"}, flags: replayingAll(flags...), oneHost: true})
	_, undisturbed := s.direct("undisturbed", command, "QUIET=1")
	c.serving()
	tr := s.begin(undisturbed)
	// The other child answers on, so its answers don't show that the killed one is back.
	killChild := killWorker
	killChild.do = func(c *cluster, w worker, l *load) {
		before := len(c.calls.read())
		killWorker.do(c, w, l)
		wait.Until(t, "the next child is ready", func() bool {
			return slices.ContainsFunc(c.calls.read()[before:], func(later call) bool { return later.kind == "ready" })
		})
	}
	tr.judge(c, c.disturb(tr.load, killChild, deploy))
}

// No copy can start while 20,000 events come. Then all nodes are restarted.
func TestLongAbsence(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: 20,000 events")
	}
	command := discordJS.command(t)
	s := newSite(t, 4)
	s.speed = 5
	c := newCluster(s, setup{command: command, flags: replayingAll()})
	_, undisturbed := s.direct("undisturbed", command, "QUIET=1")
	c.serving()
	s.Must(os.Rename(s.path("bot.js"), s.path("away.js")))
	s.Must(syscall.Kill(c.active().pid, syscall.SIGKILL))

	tr := s.begin(undisturbed)
	wait.For(s.T, "the events have come", func() error {
		n := len(undisturbed.read())
		return wait.That(n >= 20_000, "%d so far", n)
	})
	tr.stopChanges()
	tr.stop()
	c.end(syscall.SIGTERM, nodes...)
	s.Must(os.Rename(s.path("away.js"), s.path("bot.js")))
	began := time.Now()
	c.launch(nodes...)
	tr.finish()
	t.Logf("FIGURE all is answered %v after the nodes' start", time.Since(began).Round(time.Second))
	tr.judge(c, nil)
}

// Without botnode, two copies agree until one of them is killed and started again.
func TestJudgeFindsWhatARestartLoses(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: six starts of a bot, in which botnode has no part")
	}
	t.Parallel()
	inEachLibrary(t, func(t *testing.T, command []string) {
		t.Parallel()
		s := newSite(t, 4)
		bot, calls := s.direct("bot", command)
		_, undisturbed := s.direct("undisturbed", command, "QUIET=1")
		tr := s.begin(undisturbed)
		if v := tr.end(calls); v.err() != nil || len(v.repeats) > 0 || shown(tr.read(), 1) != nil {
			t.Fatalf("two undisturbed copies differ: %v\n%v\n%v", v.err(), v.repeats, shown(tr.read(), 1))
		}

		s.Must(bot.Kill())
		_, err := s.Sim.Join(s.Sim.GuildIDs()[0])
		s.Must(err)
		s.direct("bot", command)
		if v := tr.end(calls); len(v.missing) != 1 || v.missing[0].kind != "member_join" {
			t.Errorf("a member has joined while the bot was down, and the judge finds: %v", v.err())
		}
	})
}

func TestJudgeFindsWhatIsPlanted(t *testing.T) {
	calls := func(texts ...string) (all []call) {
		for _, text := range texts {
			all = append(all, parseCall("7 0 "+text))
		}
		return all
	}
	const join, update, leave = `member_join 1 ["a"]`, `member_update 1 ["a","b"]`, `member_leave 1 ["b"]`
	for name, tt := range map[string]struct {
		calls []call
		want  [4]int // missing, wrong, early, repeats
	}{
		"equal":          {calls(join, update, leave), [4]int{}},
		"lost":           {calls(join, leave), [4]int{1, 0, 0, 0}},
		"old equals new": {calls(join, `member_update 1 ["b","b"]`, leave), [4]int{1, 1, 0, 0}},
		"overtaken":      {calls(join, leave, update), [4]int{0, 0, 1, 0}},
		"repeated":       {calls(join, update, update, leave), [4]int{0, 0, 0, 1}},
	} {
		v := compare(calls(join, update, leave), tt.calls)
		if got := [4]int{len(v.missing), len(v.wrong), len(v.early), len(v.repeats)}; got != tt.want {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
	for _, answers := range []int{0, 2} {
		if shown([]question{{answers: make([]sim.Posted, answers)}}, 1) == nil {
			t.Errorf("%d answers pass for one", answers)
		}
	}

	// The first message was never begun, and the second was begun and not answered.
	const first, second = `message 1 ["11"]`, `message 1 ["12"]`
	v := compare(calls(first, second, join), calls(second))
	questions := []question{{id: 11}, {id: 12}}
	if v.errBeyond(2, questions) == nil || v.errBeyond(3, questions) != nil {
		t.Errorf("three events are undone, and the judge counts %d", v.undone(questions))
	}
	if v.errBeyond(9, []question{{answers: make([]sim.Posted, 2)}}) == nil {
		t.Error("interruptions excuse a second answer")
	}
}
