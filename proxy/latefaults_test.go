package proxy

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/worker/link"
)

// interrupt takes the steps until the first node reaches its n-th point, and ends the node or the process there. It
// returns the point, or "" if there are fewer.
func (l *lateBed) interrupt(steps string, n int64, death bool) (point string) {
	var count atomic.Int64
	reached, first, old := make(chan string, 2), l.faulty[0], l.caller
	first.intercept(func(point string) error {
		if count.Add(1) != n {
			return nil
		}
		first.dead.Store(death)
		reached <- point
		if death {
			return errBroken
		}
		l.pass(time.Second) // the next process may overtake the request
		return nil
	})
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		old.try(steps)
		l.pass(300 * time.Millisecond) // for a stub's deletion
		reached <- ""
	})
	point = <-reached
	count.Store(n)
	if death {
		l.killNode()
		l.restart()
	} else {
		l.crash()
	}
	l.answer(steps)
	return point
}

// TestInterruptedDelivery: only a follow-up that is in flight when its node dies comes twice.
func TestInterruptedDelivery(t *testing.T) {
	cases := []struct{ kind, steps, want, twice string }{
		{"command", "(reply:file)", "(file)", "(file) (file)"},
		{"click", "(defer) follow:a", "menu (a)", "menu (…) (a)"},
		{"command", "(reply:file)", "(file)", ""},
		{"command", "defer edit:a", "a", "… a"},
		{"command", "(defer) follow:a", "(a)", "(a) (a)"},
		{"click", "update:a (follow:b)", "a (b)", "a (b) (b)"},
		{"click", "(reply:a) edit:b", "menu (b)", "menu (a) (b)"},
	}
	if testing.Short() {
		cases = cases[:3]
	}
	for _, c := range cases {
		for _, cause := range []string{"crash", "death"} {
			for n, point := int64(1), "first"; point != ""; n++ {
				point = ""
				onLateBed(t, fmt.Sprint(c.kind, " ", c.steps, " ", cause, n), deferringWorker, func(l *lateBed) {
					l.use(c.kind)
					l.pass(tooLate)
					point = l.interrupt(c.steps, n, cause == "death")
					l.finish()
					want := c.want
					if cause == "death" && point == "after POST" {
						want = c.twice
					}
					l.awaitShown(want, 8*time.Second)
				})
			}
		}
	}
}

func (l *lateBed) awaitShown(want string, within time.Duration) {
	l.t.Helper()
	for end := time.Now().Add(within); l.shown() != want && time.Now().Before(end); {
		l.pass(time.Second)
	}
	l.wantShown(want)
}

// failAt has a point fail each time.
func (f *faultyNode) failAt(point string) {
	f.intercept(func(at string) error { return wait.That(at != point, "broken") })
}

// dieAt ends a node's requests and commits at a point.
func (f *faultyNode) dieAt(point string) {
	f.intercept(func(at string) error {
		f.dead.CompareAndSwap(false, at == point)
		return wait.That(at != point, "dead")
	})
}

// delayAt holds a node's requests up at a point.
func (f *faultyNode) delayAt(point string, d time.Duration) {
	f.intercept(func(at string) error {
		if at == point {
			f.l.pass(d)
		}
		return nil
	})
}

// arriveUnseen begins an interaction while the worker has no process.
func (l *lateBed) arriveUnseen(kind string) {
	l.program.kill()
	l.pass(time.Second)
	l.arrive(kind)
}

func TestNodeDiesWhileItDefers(t *testing.T) {
	for _, point := range []string{"before commit", "before callback", "after callback"} {
		onLateBed(t, point, deferringWorker, func(l *lateBed) {
			l.faulty[0].dieAt(point)
			l.arriveUnseen("command")
			l.pass(tooLate)
			l.killNode()
			l.restart()
			l.wantRefused("edit:early", codeUnknownWebhook)
			l.answer("(defer) edit:a")
			l.wantShown("(a)")
		})
	}
	onLateBed(t, "after it has overtaken another", byOrder, func(l *lateBed) {
		l.faulty[0].delayAt("before callback", 600*time.Millisecond)
		l.faulty[1].dieAt("after callback")
		l.arriveUnseen("command")
		l.pass(tooLate)
		l.adopt(l.program.s.launch())
		l.awaitRun()
		l.answer("(reply:a)")
		l.wantShown("(a)")
	})
}

// TestFailedDeferral: the user has seen an error and will try again, so the command must not run.
func TestFailedDeferral(t *testing.T) {
	onLateBed(t, "Discord is down", deferringWorker, func(l *lateBed) {
		var tries atomic.Int64
		end := time.Now().Add(15 * time.Second)
		for _, f := range l.faulty {
			f.intercept(func(point string) error {
				if point != "before callback" {
					return nil
				}
				tries.Add(1)
				return wait.That(time.Now().After(end), "down")
			})
		}
		l.arriveUnseen("command")
		l.pass(28 * time.Second)
		if tries.Load() > 25 {
			l.t.Errorf("%d tries", tries.Load())
		}
		l.adopt(l.program.s.launch())
		l.say(guildID(0), "next")
		l.program.gets("run next")
	})
	onLateBed(t, "Discord refuses it, and then fails", deferringWorker, func(l *lateBed) {
		for _, f := range l.faulty {
			f.intercept(func(point string) error {
				if point == "before callback" {
					l.pass(tooLate)
				}
				return wait.That(point != "before GET", "down")
			})
		}
		l.arriveUnseen("command")
		l.pass(10 * time.Second)
		l.adopt(l.program.s.launch())
		l.pass(time.Second)
		l.say(guildID(0), "next")
		l.program.gets("run next")
	})
}

func TestFailedDeliveryIsWithdrawn(t *testing.T) {
	onLateBed(t, "a broken connection", deferringWorker, func(l *lateBed) {
		l.use("command")
		l.pass(tooLate)
		l.faulty[0].failAt("before POST")
		status, body := l.try("reply:a")
		l.want("the status", status/100, 5)
		l.want("the error has the token", strings.Contains(body.Raw, l.in.Token), false)
		l.finish()
		l.awaitShown("("+deferral.Unanswered+")", 8*time.Second)
	})
	onLateBed(t, "a dead node", deferringClient, func(l *lateBed) {
		l.use("command")
		l.pass(tooLate)
		l.faulty[0].dieAt("before POST")
		l.try("reply:a")
		l.awaitShown("", 125*time.Second)
	})
}

func TestAnswerRacesWithTheWithdrawal(t *testing.T) {
	for _, point := range []string{"before GET", "before PATCH", "after PATCH"} {
		onLateBed(t, point, deferringWorker, func(l *lateBed) {
			var reached atomic.Bool
			l.use("command")
			l.finish()
			for _, f := range l.faulty {
				f.intercept(func(at string) error {
					if at == point && !reached.Swap(true) {
						l.pass(time.Second)
					}
					return nil
				})
			}
			wait.Until(l.t, "the withdrawal", reached.Load)
			l.answer("(reply:a)")
			l.pass(2 * time.Second)
			l.wantShown("(a)")
		})
	}
}

// TestOwnDeferralStays: the other node has heard nothing of the answer, and can't tell whose deferral Discord has.
func TestOwnDeferralStays(t *testing.T) {
	onLateBed(t, "a node lags", deferringWorker, func(l *lateBed) {
		l.use("command")
		l.nodes[1].setLag(true)
		l.faulty[1].failAt("after callback")
		l.answer("defer")
		l.finish()
		l.pass(2 * time.Second)
		l.answer("get")
		l.faulty[1].failAt("")
		l.nodes[1].setLag(false)
		l.pass(10 * time.Second)
		l.wantShown("thinking")
	})
}

var byOrder = lateOptions{settings: link.Settings{Defer: true, MatchByOrder: true}}

func TestRerunOfALateAnswer(t *testing.T) {
	for _, c := range []struct {
		lateOptions
		kind, first, second, want string
	}{
		{deferringWorker, "command", "reply:a", "reply:a follow:a", "a a"},
		{deferringWorker, "command", "reply:a", "(defer) edit:b", "a (b)"},
		{deferringWorker, "command", "reply:a delete", "reply:a", "a"},
		{deferringWorker, "command", "(reply:…)", "(reply:a)", "(…) (a)"}, // it only looks like a stub
		{deferringWorker, "click", "ack", "(defer) edit:a", "menu (a)"},
		{deferringWorker, "click", "(reply:a)", "update:b edit:c", "c (a)"},
		{deferringWorker, "click", "defer", "(reply:a)", "menu (a)"},
		{deferringWorker, "click", "defer", "reply:poll", "menu poll"},
		{deferringWorker, "click", "defer follow:poll", "defer follow:poll", "menu poll"},
		{deferringWorker, "click", "(defer)", "update:a", "a"},
		{byOrder, "command", "reply:1", "reply:2 follow:b", "1 b"},
		{byOrder, "command", "defer follow:a follow:b", "defer follow:a follow:b follow:c", "a b c"},
		{byOrder, "command", "defer follow:1", "defer follow:2", "2"},
	} {
		onLateBed(t, c.first+" then "+c.second, c.lateOptions, func(l *lateBed) {
			l.use(c.kind)
			l.pass(tooLate)
			l.answer(c.first)
			l.crash()
			l.answer(c.second)
			l.finish()
			l.wantShown(c.want)
		})
	}
}

func TestRerunThatWaitsIsNoBacklog(t *testing.T) {
	onLateBed(t, "a slow modal", deferringWorker, func(l *lateBed) {
		l.use("command")
		l.crash()
		l.answer("reply:a")
		l.awaitUser()
		l.use("click")
		l.pass(2500 * time.Millisecond)
		l.answer("open:form")
	})
}
