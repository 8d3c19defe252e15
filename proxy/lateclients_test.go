package proxy

import (
	"net/http"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
)

// isolate has the second node learn of the log only when a request makes it ask.
func (l *lateBed) isolate() {
	l.nodes[1].setLag(true)
	l.faulty[1].failAt("before commit")
}

func TestClientAnswersAtALaggingNode(t *testing.T) {
	for name, next := range map[string]func(*lateBed){
		"an edit": func(l *lateBed) {
			l.answer("edit:b")
			l.wantShown("menu (b)")
		},
		"a second answer": func(l *lateBed) {
			l.faulty[1].failAt("")
			l.wantRefused("reply:b", rest.CodeAcknowledged)
			l.wantShown("menu (a)")
		},
	} {
		onLateBed(t, name, deferringClient, func(l *lateBed) {
			l.use("click")
			l.isolate()
			l.pass(tooLate)
			l.answer("(reply:a)")
			l.node = l.nodes[1]
			next(l)
		})
	}
	onLateBed(t, "that lacks the event", deferringClient, func(l *lateBed) {
		l.node = l.nodes[1]
		l.node.setLag(true)
		l.use("command")
		l.pass(tooLate)
		l.answer("(reply:a)")
		l.wantShown("(a)")
	})
}

func TestOneOfTwoClientsAnswers(t *testing.T) {
	onLateBed(t, "at two nodes", deferringClient, func(l *lateBed) {
		l.use("command")
		l.pass(tooLate)
		other, done := l.caller, make(chan struct{})
		other.node = l.nodes[1]
		go func() {
			defer close(done)
			other.wantRefused("(reply:b)", rest.CodeAcknowledged)
		}()
		l.answer("reply:a")
		<-done
		l.finish()
		l.wantShown("a")
	})
}

func TestClientRepeatsALateAnswer(t *testing.T) {
	for _, c := range [][2]string{{"reply:a", "a"}, {"(reply:a)", "(a)"}} {
		onLateBed(t, "with a key "+c[0], deferringClient, func(l *lateBed) {
			l.use("command")
			l.pass(tooLate)
			l.idempotency = "k"
			first := l.answer(c[0])
			l.node = l.nodes[1]
			l.want("the response", l.answer(c[0]).Get("interaction").Raw, first.Get("interaction").Raw)
			l.finish()
			l.wantShown(c[1])
		})
	}
	onLateBed(t, "after its node's death", deferringClient, func(l *lateBed) {
		l.use("command")
		l.pass(tooLate)
		l.faulty[0].dieAt("before POST")
		go l.try("reply:a")
		l.pass(time.Second)
		l.killNode()
		l.answer("reply:a edit:b")
		l.finish()
		l.wantShown("b")
	})
}

func TestReadingDeliversNothing(t *testing.T) {
	onLateBed(t, "GET", deferringClient, func(l *lateBed) {
		l.use("command")
		l.pass(tooLate)
		l.token, _ = l.newKey("reader", fsm.RightRead)
		l.call(http.MethodGet, l.callback(), `{"type":4,"data":{"content":"a"}}`)
		l.wantShown("(thinking)")
	})
}

func TestClientBesideAWorkerNeedsNoLeader(t *testing.T) {
	for name, o := range map[string]lateOptions{"that defers": deferringWorker, "that doesn't": {}} {
		onLateBed(t, name, o, func(l *lateBed) {
			l.use("command")
			l.node = l.nodes[1]
			l.token, _ = l.newKey("plain", fsm.RightREST)
			l.node.cut.Store(true)
			l.answer("reply:a edit:b")
			l.wantRefused("reply:c", rest.CodeAcknowledged)
			l.pass(tooLate)
			l.answer("follow:d")
			l.wantShown("b d")
		})
	}
}
