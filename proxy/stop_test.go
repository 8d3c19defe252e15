package proxy

import (
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

const notice = `Back at "8", @everyone`

func (l *lateBed) stop() {
	rev := l.node.worker().Stop.Rev
	l.must(&fsm.StopWorker{Bot: bedBot, Rev: rev, StopOptions: fsm.StopOptions{Notice: notice}})
}

func (l *lateBed) resume() { l.must(&fsm.ResumeWorker{Bot: bedBot, Rev: l.node.worker().Stop.Rev}) }

// wantNoRun checks that the program's next event is a message that comes now.
func (l *lateBed) wantNoRun() {
	l.t.Helper()
	l.say(guildID(0), "later")
	l.program.gets("run later")
	l.want("interactions that were too old", l.node.worker().Stale, uint64(0))
}

// A notice would close the form, and its user would lose the text.
func TestFormOfAStoppedBotStaysOpen(t *testing.T) {
	onLateBed(t, "form", deferringWorker, func(l *lateBed) {
		l.stop()
		l.program.exit()
		l.arrive("form")
		l.pass(tooLate)
		l.want("requests", l.requests(), "")
		l.resume()
		l.adopt(l.program.s.launch())
		l.wantNoRun()
	})
}

func TestCommandOfAStoppedBotGetsTheNoticeAndNoRun(t *testing.T) {
	for kind, shown := range map[string]string{"command": "", "click": "menu "} {
		// The worker hasn't asked for deferrals, and gets the notices all the same.
		onLateBed(t, kind, lateOptions{settings: link.Settings{}}, func(l *lateBed) {
			l.stop()
			l.program.exit()
			l.arrive(kind)
			l.pass(100 * time.Millisecond)
			l.wantShown(shown + "(" + notice + ")")
			l.pass(tooLate)
			l.want("requests", l.requests(), "callback")
			l.resume()
			l.adopt(l.program.s.launch())
			l.wantNoRun()
		})
	}
}

func TestResumeBeforeTheNoticeIsSent(t *testing.T) {
	o := deferringWorker
	o.requestDelay = time.Second
	onLateBed(t, "", o, func(l *lateBed) {
		l.stop()
		l.program.exit()
		l.arrive("command")
		l.resume()
		l.adopt(l.program.s.launch())
		l.wantNoRun()
		l.pass(tooLate)
		l.wantShown("(" + notice + ")")
	})
}

func TestNoticeOutlivesItsSender(t *testing.T) {
	for _, point := range []string{"before callback", "after callback", "before commit"} {
		onLateBed(t, point, deferringWorker, func(l *lateBed) {
			l.stop()
			l.program.exit()
			l.pass(tooLate) // a node without a supervisor takes a moment to learn that the bot has a worker
			first := l.faulty[0]
			first.intercept(func(reached string) error {
				if reached != point {
					return nil
				}
				first.dead.Store(true)
				return errBroken
			})
			l.arrive("command")
			l.pass(time.Second)
			l.want("the first sender has died", first.dead.Load(), true)
			l.wantShown("(" + notice + ")")
		})
	}
}

func TestStopLetsARunningCommandFinish(t *testing.T) {
	onLateBed(t, "", deferringWorker, func(l *lateBed) {
		l.use("command")
		l.stop()
		l.say(guildID(0), "waits")
		l.pass(time.Second)
		l.answer("reply:done")
		l.finish()
		l.want("killed", l.program.exit().Kill, false)
		l.wantShown("done")
		l.resume()
		l.adopt(l.program.s.launch())
		l.program.gets("run waits")
	})
}
