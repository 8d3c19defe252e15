package controller_test

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/worker/link"
	"github.com/botnode/botnode/worker/protocol"
)

func TestNobodyLearnsOfWorkBeforeItsFilesAreCommitted(t *testing.T) {
	withSession(t, func(b *bed) {
		p := b.joe.supervise(rules{hasFiles: true}).serve()
		replying := p.beginMessage()
		silent := p.beginMessage()
		b.joe.filesAreSlow.Store(true)
		b.wantStatus(p.request(replying, http.MethodGet, "/channels/5", ""), http.StatusOK)
		reply := p.reply(replying, "saved")
		p.finish(silent)
		b.wantFinished(map[uint64]bool{silent: false})
		b.wantLines(b.discord)
		b.joe.filesAreSlow.Store(false)
		b.wantStatus(reply, http.StatusOK)
		b.wantFinished(map[uint64]bool{silent: true})
		b.wantLines(b.discord, "POST messages saved")
	})
}

func TestWriteWaitsWhileItsNodeIsCutOff(t *testing.T) {
	withSession(t, func(b *bed) {
		p := b.joe.supervise(rules{}).serve()
		pos := p.beginMessage()
		b.joe.isCutOff.Store(true)
		b.wantStatus(p.request(pos, http.MethodGet, "/channels/5", ""), http.StatusOK)
		reply := p.reply(pos, "pong")
		expectNothing(b, 20*time.Second, reply)
		b.wantLines(b.discord)
		b.joe.isCutOff.Store(false)
		b.wantStatus(reply, http.StatusOK)
		p.finish(pos)
		b.wantLines(&b.stories, fmt.Sprint(pos, " done GET 200 POST 200"))
	})
}

func TestCopyThatWasReplacedMeanwhileIsKilledAndWritesNothing(t *testing.T) {
	withSession(t, func(b *bed) {
		p := b.joe.supervise(rules{}).serve()
		pos := p.beginMessage()
		b.joe.isCutOff.Store(true)
		reply := p.reply(pos, "pong")
		b.pass(time.Second)
		b.must(&fsm.UpdateCopy{ConsumerRef: theWorker, ID: p.id, State: fsm.CopyGone})
		b.pass(time.Second)
		b.joe.isCutOff.Store(false)
		if got := receive(b, "a response", reply); !errors.Is(got.err, protocol.ErrStopped) {
			b.Errorf("%+v", got)
		}
		if order := p.obeyStop(); !order.Kill {
			b.Errorf("%+v", order)
		}
		b.wantLines(b.discord)
		b.pass(time.Second)
		// The next start is logged at the same moment, before or after that line.
		isKill := func(l botlog.Line) bool { return strings.HasPrefix(l.Text, "the bot was killed: the cluster") }
		if lines := b.logs.take(); !slices.ContainsFunc(lines, isKill) {
			b.Errorf("the bot hasn't crashed, but its log has %+v", lines)
		}
	})
}

func TestFailedRequestIsLeftToTheLibrary(t *testing.T) {
	withSession(t, func(b *bed) {
		p := b.joe.supervise(rules{}).serve()
		b.wantStatus(p.request(0, http.MethodPut, "/channels/5/broken", "{}"), http.StatusBadGateway)
		b.wantLines(b.discord, "PUT broken")
		b.wantLines(&b.errorList, "0 late PUT 502")
	})
}

func TestRerunRepeatsItsNonceAndFindsItsDeletionDone(t *testing.T) {
	withSession(t, func(b *bed) {
		s := b.joe.supervise(rules{reruns: true})
		p := s.serve()
		pos := p.beginMessage()
		b.wantStatus(p.reply(pos, "pong"), http.StatusOK)
		b.wantStatus(p.request(pos, http.MethodDelete, "/channels/5/messages/8", ""), http.StatusNotFound)
		p.crash("")
		p = s.serve()
		p.begin(pos)
		b.wantStatus(p.reply(pos, "pong"), http.StatusOK)
		b.wantStatus(p.request(pos, http.MethodDelete, "/channels/5/messages/8", ""), http.StatusNoContent)
		p.finish(pos)
		b.wantStatus(p.reply(p.beginMessage(), "pong"), http.StatusOK)
		if nonces := b.discord.nonces.take(); len(nonces) != 3 || nonces[0] != nonces[1] || nonces[1] == nonces[2] {
			b.Errorf("the nonces of a run, its rerun and another event: %q", nonces)
		}
	})
}

func TestCodeThatAListenerRunsElsewhereRepeatsItsNonce(t *testing.T) {
	withSession(t, func(b *bed) {
		manager, child := b.spread()
		pos := child.beginMessage()
		for _, run := range []string{"first", "first", "second"} {
			event := fmt.Sprint(pos, link.OnBehalf, run)
			reply := manager.requestWith(event, http.MethodPost, "/channels/5/messages", `{"content":"pong"}`)
			b.wantStatus(reply, http.StatusOK)
		}
		if nonces := b.discord.nonces.take(); len(nonces) != 3 || nonces[0] == nonces[1] || nonces[0] != nonces[2] {
			b.Errorf("the nonces of two messages of a run, and of the first of its rerun: %q", nonces)
		}
	})
}

// command is a user's slash command.
type command struct {
	pos uint64
	id  discord.Snowflake
}

const originalPath = "/webhooks/4/token/messages/@original"

func (b *bed) command() command {
	const format = `{"id":"%d","application_id":"4","type":2,"token":"token","guild_id":"%d","data":{"name":"ping"}}`
	id := b.newID()
	return command{b.commit(discord.EventInteractionCreate, guild, fmt.Sprintf(format, id, guild)), id}
}

// answer sends a message as the first answer to a command.
func (p *program) answer(c command, text string) <-chan outcome {
	return p.request(c.pos, http.MethodPost, c.callbackPath(), fmt.Sprintf(`{"type":4,"data":{"content":%q}}`, text))
}

func (c command) callbackPath() string { return fmt.Sprintf("/interactions/%d/token/callback", c.id) }

// withCommand runs a test when a program at joe has begun a command.
func withCommand(t *testing.T, r rules, test func(*bed, *program, command)) {
	t.Helper()
	withSession(t, func(b *bed) {
		p := b.joe.supervise(r).serve()
		c := b.command()
		p.begin(c.pos)
		test(b, p, c)
	})
}

func TestAnswerInTimeGoesToDiscordAsItIs(t *testing.T) {
	withCommand(t, rules{defers: true}, func(b *bed, p *program, c command) {
		b.pass(2 * time.Second)
		b.wantStatus(p.answer(c, "pong"), http.StatusNoContent)
		b.pass(time.Minute)
		b.wantStatus(p.answer(c, "again"), http.StatusBadRequest) // as without botnode
		b.wantLines(b.discord, "POST callback 4 pong", "POST callback 4 again")
	})
}

func TestNodesDeferOnlyIfTheWorkerAsks(t *testing.T) {
	withCommand(t, rules{}, func(b *bed, _ *program, _ command) {
		b.pass(time.Minute)
		b.wantLines(b.discord)
	})
}

func TestLateAnswerFillsTheDeferral(t *testing.T) {
	withCommand(t, rules{defers: true}, func(b *bed, p *program, c command) {
		b.pass(2900 * time.Millisecond)
		b.wantLines(b.discord, "POST callback 5")
		b.wantLines(&b.stories, fmt.Sprint(c.pos, " deferred POST 204"))
		b.pass(time.Minute)
		// Before its first answer, the program can't know who sees the message.
		b.wantStatus(p.request(c.pos, http.MethodPatch, originalPath, `{"content":"early"}`), http.StatusNotFound)
		b.wantStatus(p.answer(c, "pong"), http.StatusNoContent)
		b.wantStatus(p.request(c.pos, http.MethodPatch, originalPath, `{"content":"edited"}`), http.StatusOK)
		p.finish(c.pos)
		b.pass(2 * time.Minute)
		b.wantLines(b.discord, "PATCH @original pong", "PATCH @original edited")
	})
}

const listedAsUnanswered = " unanswered The bot gave no answer in time, perhaps after an error; `botnode logs` has what it printed"

func TestDeferralThatGetsNoAnswerIsWithdrawn(t *testing.T) {
	withCommand(t, rules{defers: true}, func(b *bed, p *program, c command) {
		b.pass(10 * time.Second)
		p.finish(c.pos)
		b.pass(time.Minute)
		b.wantLines(b.discord, "POST callback 5", "PATCH @original The bot didn't respond.")
		b.wantLines(&b.errorList, fmt.Sprint(c.pos, listedAsUnanswered))
	})
}

func TestProgramsOwnDeferralThatGetsNoAnswerIsListed(t *testing.T) {
	withCommand(t, rules{defers: true}, func(b *bed, p *program, c command) {
		b.wantStatus(p.request(c.pos, http.MethodPost, c.callbackPath(), `{"type":5}`), http.StatusNoContent)
		p.finish(c.pos)
		b.pass(10 * time.Minute)
		b.wantLines(&b.errorList)
		b.pass(10 * time.Minute)
		b.wantLines(&b.errorList, fmt.Sprint(c.pos, listedAsUnanswered))
	})
}

func TestAnotherNodeDefersForOneThatIsCutOff(t *testing.T) {
	withCommand(t, rules{defers: true}, func(b *bed, p *program, c command) {
		b.joe.isCutOff.Store(true)
		b.pass(2900 * time.Millisecond)
		b.wantLines(b.discord, "POST callback 5")
		answer := p.answer(c, "pong")
		b.pass(time.Second)
		b.joe.isCutOff.Store(false)
		b.wantStatus(answer, http.StatusNoContent)
		b.wantLines(b.discord, "PATCH @original pong")
	})
}

func TestRerunGetsASuccessForAnAnswerThatUsersSeeAlready(t *testing.T) {
	for text, want := range map[string][]string{
		"pong":  {"POST callback 4 pong"},
		"other": {"POST callback 4 other", "POST token other"},
	} {
		withCommand(t, rules{defers: true, reruns: true}, func(b *bed, p *program, c command) {
			b.wantStatus(p.answer(c, "pong"), http.StatusNoContent)
			b.wantLines(b.discord, "POST callback 4 pong")
			p.crash("")
			p = p.supervisor.serve()
			p.begin(c.pos)
			b.wantStatus(p.answer(c, text), http.StatusNoContent)
			b.wantLines(b.discord, want...)
		})
	}
}

func TestUserIsToldOnceThatACommandWasInterrupted(t *testing.T) {
	withCommand(t, rules{defers: true}, func(b *bed, p *program, _ command) {
		b.pass(10 * time.Second)
		p.crash("")
		b.pass(time.Minute)
		var notice string
		b.withBot(func(state *fsm.Bot) { notice = state.Config.NoticeText(deferral.Interrupted) })
		b.wantLines(b.discord, "POST callback 5", "POST token "+notice)
	})
}

func TestCommandOfAStoppedBotGetsTheOperatorsNotice(t *testing.T) {
	withSession(t, func(b *bed) {
		p := b.joe.supervise(rules{defers: true}).serve()
		b.stopBot()
		p.obeyStop()
		b.command()
		expectNothing(b, time.Minute, p.supervisor.messages)
		b.wantLines(b.discord, "POST callback 4 Back soon")
	})
}
