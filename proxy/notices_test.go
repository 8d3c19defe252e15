package proxy

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/worker/link"
)

var defaultWorker = lateOptions{settings: link.Settings{Defer: true, Reruns: link.RerunsAuto}}

// longEnough outlasts every wait of the nodes for a notice or a withdrawal.
const longEnough = 20 * time.Second

// wantTold is wantShown with the two notices abbreviated, once the nodes have had time for everything.
func (l *lateBed) wantTold(want string) {
	l.t.Helper()
	l.pass(longEnough)
	short := strings.NewReplacer(
		deferral.Interrupted.DefaultText(), "NOTICE", deferral.DeadMenu.DefaultText(), "DEAD")
	l.want("what users see", short.Replace(l.shown()), want)
}

// endProcess ends the worker's process in one of three ways, and starts the next one.
func (l *lateBed) endProcess(how string) {
	switch how {
	case "crash":
		l.adopt(l.program.crash())
	case "restart":
		l.restartWorker()
		l.program.exit()
		l.adopt(l.program.s.launch())
	default:
		l.killNode()
		l.adopt(l.nodes[1].supervise(bedSecret, l.settings).launch())
	}
}

func (l *lateBed) configure(change func(*fsm.Config)) {
	l.commit(l.nodes[0], func(s *fsm.State) fsm.Command {
		b := s.Bot(bedBot)
		config := b.Config
		change(&config)
		raw, _ := json.Marshal(config)
		return &fsm.Configure{Bot: bedBot, Rev: b.ConfigRev, Config: raw}
	})
}

func TestUserIsToldOfAnInterruption(t *testing.T) {
	for _, c := range []struct {
		kind, steps string
		slow        bool // a node defers before the steps
		finished    bool // the listener has returned, and hasn't awaited its work
		want        string
	}{
		{kind: "command", want: "(NOTICE)"},
		{kind: "command", finished: true, want: "(NOTICE)"},
		{kind: "command", slow: true, want: "(NOTICE)"},
		{kind: "command", steps: "defer", want: "NOTICE"},
		{kind: "command", steps: "(defer)", finished: true, want: "(NOTICE)"},
		{kind: "command", steps: "defer", slow: true, want: "… (NOTICE)"},
		{kind: "command", steps: "reply:a", want: "a"},
		{kind: "command", steps: "(reply:a)", slow: true, want: "(a)"},
		{kind: "command", steps: "defer edit:a", want: "a"},
		{kind: "command", steps: "defer follow:a", finished: true, want: "a"},
		{kind: "command", steps: "defer delete", want: ""},
		{kind: "command", steps: "open:form", want: ""},
		{kind: "click", want: "menu (NOTICE)"},
		{kind: "click", steps: "ack", want: "menu (NOTICE)"},
		{kind: "click", steps: "ack", finished: true, want: "menu"},
		{kind: "click", steps: "ack edit:a", want: "a"},
		{kind: "click", steps: "update:a", want: "a"},
		{kind: "form", slow: true, want: "(NOTICE)"},
		{kind: "menu's form", slow: true, want: "menu (NOTICE)"},
		{kind: "autocomplete", want: ""},
	} {
		for _, how := range []string{"crash", "restart", "lost node"} {
			o := defaultWorker
			o.settings.DrainTimeoutMS = 1000
			onLateBed(t, fmt.Sprintf("%s %+v", how, c), o, func(l *lateBed) {
				l.use(c.kind)
				if c.slow {
					l.pass(tooLate)
				}
				if c.steps != "" {
					l.answer(c.steps)
				}
				if c.finished {
					l.program.done(l.running)
				}
				l.pass(200 * time.Millisecond) // for the report of the copy's progress
				l.endProcess(how)
				l.wantTold(c.want)
				l.want("events that the next process has got", len(l.program.events), 0)
			})
		}
	}
}

func TestNoticeSparesAnAnswerThatTheLostNodeHasNotReported(t *testing.T) {
	for _, c := range []struct{ kind, steps, want string }{
		{"command", "reply:a", "a"},
		{"command", "defer edit:a", "a"},
		{"command", "open:form", ""},
		{"click", "update:a", "a"},
		{"click", "ack edit:a", "a"},
		{"click", "reply:a", "menu a"},
	} {
		onLateBed(t, c.kind+" "+c.steps, defaultWorker, func(l *lateBed) {
			l.use(c.kind)
			l.answer(c.steps)
			l.endProcess("lost node")
			l.wantTold(c.want)
		})
	}
}

func TestAcknowledgedClickThatWaitsForTheNextGetsNoNotice(t *testing.T) {
	onLateBed(t, "", defaultWorker, func(l *lateBed) {
		l.use("click")
		l.answer("ack")
		l.awaitUser()
		l.endProcess("crash")
		l.wantTold("menu")
	})
}

func TestUnawaitedWorkOfASilentNodeIsDeferredForItsNotice(t *testing.T) {
	onLateBed(t, "", defaultWorker, func(l *lateBed) {
		l.use("command")
		l.finish()
		l.faulty[0].dead.Store(true)
		l.pass(tooLate)
		l.endProcess("lost node")
		l.wantTold("(NOTICE)")
	})
}

func TestInteractionThatHasNotBegunGetsNoNotice(t *testing.T) {
	onLateBed(t, "", defaultWorker, func(l *lateBed) {
		l.program.s.confirms = true
		l.endProcess("crash")
		l.arrive("command")
		l.program.gets("confirm", "run INTERACTION_CREATE")
		l.pass(200 * time.Millisecond)
		l.endProcess("crash")
		l.program.gets("confirm")
		l.awaitRun()
		l.answer("reply:a")
		l.wantTold("a")
	})
}

func TestNoticeDoesNotReplaceAnAnswerThatOvertakesIt(t *testing.T) {
	onLateBed(t, "", defaultWorker, func(l *lateBed) {
		l.use("command")
		l.answer("defer")
		original := l.original()
		l.faulty[1].intercept(func(point string) error {
			if point == "after GET" {
				l.direct("PATCH", original, `{"content":"a"}`)
			}
			return nil
		})
		l.endProcess("lost node")
		l.wantTold("a (NOTICE)")
	})
}

func TestNoticeOutlivesTheNodeThatSendsIt(t *testing.T) {
	for n, reached := int64(1), true; reached; n++ {
		reached = false
		onLateBed(t, fmt.Sprint(n), defaultWorker, func(l *lateBed) {
			l.use("command")
			var count atomic.Int64
			l.faulty[0].intercept(func(string) error {
				if count.Add(1) < n {
					return nil
				}
				return errBroken
			})
			l.endProcess("crash")
			l.wantTold("(NOTICE)")
			reached = count.Load() >= n
		})
	}
}

func TestOwnerChoosesTheNotices(t *testing.T) {
	for text, want := range map[string]string{`Sorry, "@everyone"`: `(Sorry, "@everyone")`, fsm.NoticeOff: ""} {
		onLateBed(t, "interrupted", defaultWorker, func(l *lateBed) {
			l.configure(func(c *fsm.Config) { c.InterruptedNotice = text })
			l.use("command")
			l.pass(tooLate)
			l.endProcess("crash")
			l.wantTold(want)
		})
		onLateBed(t, "dead menu", defaultWorker, func(l *lateBed) {
			l.configure(func(c *fsm.Config) { c.DeadMenuNotice = text })
			l.clickOldMenu(false)
			l.finish()
			l.wantTold(strings.TrimSpace("menu " + want))
		})
	}
}

// clickOldMenu has the next process run a click on a message that was sent before a crash.
func (l *lateBed) clickOldMenu(duringRestart bool) {
	menu := l.direct("POST", fmt.Sprintf("/channels/%d/messages", l.channel), `{"content":"menu"}`)
	l.pass(time.Second)
	old := l.program
	old.kill()
	wait.Until(l.t, "the crash", func() bool { return l.node.worker().Crashes == 1 })
	if duringRestart {
		l.interact(3, menu)
		l.pass(tooLate)
	}
	l.adopt(old.s.launch())
	if !duringRestart {
		l.interact(3, menu)
	}
	l.awaitRun()
}

func TestClickOnAnOldMenu(t *testing.T) {
	for name, c := range map[string]struct {
		listeners func(*lateBed)
		want      string
	}{
		"nobody listens": {(*lateBed).finish, "menu (DEAD)"},
		"a listener answers": {func(l *lateBed) {
			l.answer("update:a")
			l.finish()
		}, "a"},
		"a listener only acknowledges": {func(l *lateBed) {
			l.answer("ack")
			l.finish()
		}, "menu"},
		"a slow listener answers": {func(l *lateBed) {
			l.pass(10 * time.Second)
			l.answer("update:a")
			l.finish()
		}, "a"},
		"work that no listener awaits answers": {func(l *lateBed) {
			l.finish()
			l.pass(2 * time.Second)
			l.answer("update:a")
		}, "a"},
		"an update comes after the notice": {func(l *lateBed) {
			l.finish()
			l.pass(5 * time.Second)
			l.answer("update:a")
		}, "a (DEAD)"},
		"a reply comes after the notice": {func(l *lateBed) {
			l.finish()
			l.pass(5 * time.Second)
			l.answer("reply:a edit:b")
		}, "menu (DEAD) b"},
	} {
		for _, duringRestart := range []bool{false, true} {
			onLateBed(t, fmt.Sprint(name, ", during the restart: ", duringRestart), defaultWorker, func(l *lateBed) {
				l.clickOldMenu(duringRestart)
				c.listeners(l)
				l.wantTold(c.want)
			})
		}
	}
}

func TestClickOnAMenuOfThisProcessGetsNoNotice(t *testing.T) {
	onLateBed(t, "", defaultWorker, func(l *lateBed) {
		l.pass(time.Second)
		l.use("click")
		l.finish()
		l.wantTold("menu")
	})
}

func TestEventThatRunsAgainGetsNoNotice(t *testing.T) {
	for _, how := range []string{"crash", "lost node"} {
		onLateBed(t, how, defaultWorker, func(l *lateBed) {
			l.use("command")
			l.program.tell(link.Message{Op: link.OpKeyed})
			l.answer("defer")
			l.endProcess(how)
			l.awaitRun()
			l.answer("defer edit:a")
			l.finish()
			l.wantTold("a")
		})
	}
}
