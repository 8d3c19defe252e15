package proxy

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/worker/link"
)

const codeUnknownMessage, codeUnknownWebhook, codeEmptyMessage = 10008, 10015, 50006

// TestLateAnswers: users and the program see the same as after an answer in time.
func TestLateAnswers(t *testing.T) {
	for _, c := range []struct{ kind, steps, want string }{
		{"command", "(reply:a) follow:b", "(a) b"},
		{"command", "(reply:file)", "(file)"},
		{"command", "(reply:v2)", "(v2)"},
		{"command", "(defer) follow:a follow:b", "(a) b"},
		{"command", "reply:file edit:a", "afile"},
		{"command", "reply:a follow:b delete", "b"},
		{"command", "defer follow:file (follow:b)", "file (b)"},
		{"command", "defer get edit:v2", "v2"},
		{"command", "defer edit:poll get", "poll"},
		{"command", "defer delete", ""},
		{"command", "reply:poll", "poll"},
		{"command", "defer edit:a (follow:b)", "a (b)"},
		{"command", "(reply:file) edit:a", "(afile)"},
		{"click", "ack (follow:a) edit:b", "b (a)"},
		{"click", "update:file edit:a", "afile"},
		{"click", "reply:a delete", "menu"},
		{"click", "(reply:a) edit:b", "menu (b)"},
		{"click", "(defer) edit:a follow:b edit:c", "menu (c) b"},
		{"click", "(defer) follow:poll", "menu (poll)"},
		{"form", "reply:a edit:b", "b"},
		{"form", "ack follow:a", "a"}, // discord.py's defer()
		{"menu's form", "update:a", "a"},
		{"menu's form", "(defer) edit:a", "menu (a)"},
	} {
		onLateBed(t, c.kind+" "+c.steps, deferringWorker, func(l *lateBed) {
			first, others, _ := strings.Cut(c.steps, " ")
			run := func(kind string, delay time.Duration) string {
				l.use(kind)
				l.pass(delay)
				res := l.answer(first)
				if first != "ack" || c.kind != "form" {
					l.want("the message", res.Get("resource.message.id").Str, l.answer("get").Get("id").Str)
					l.want("the id", res.Get("interaction.response_message_id").Str, l.answer("get").Get("id").Str)
				}
				if others != "" {
					l.answer(others)
				}
				l.finish()
				l.wantShown(c.want)
				return fmt.Sprint(res.Get("[interaction.type,resource.type]"),
					describePost(res.Get("resource.message")),
					res.Get("interaction.response_message_loading").Bool(),
					res.Get("interaction.response_message_ephemeral").Bool())
			}
			l.want("the response", run(c.kind, tooLate), run(c.kind, 0))
		})
	}
}

// TestURLEncodedAnswers: an answer in a URL-encoded form has the effect of its JSON, late or in time.
func TestURLEncodedAnswers(t *testing.T) {
	for _, c := range []struct{ kind, steps, want string }{
		{"command", "reply:a&b+é", "a&b+é"},
		{"command", "(reply:a) follow:b", "(a) b"},
		{"command", "(defer) follow:a follow:b", "(a) b"},
		{"click", "update:a", "a"},
		{"click", "(defer) edit:a", "menu (a)"},
		{"form", "reply:a edit:b", "b"},
	} {
		for name, o := range map[string]lateOptions{"worker": deferringWorker, "client": deferringClient} {
			onLateBed(t, name+" "+c.kind+" "+c.steps, o, func(l *lateBed) {
				l.urlEncodes = true
				for _, delay := range []time.Duration{tooLate, 0} {
					l.use(c.kind)
					l.pass(delay)
					l.answer(c.steps)
					l.finish()
					l.wantShown(c.want)
				}
			})
		}
	}
}

func TestRequestsOfALateAnswer(t *testing.T) {
	const edit, followUp = "callback GET PATCH", "callback GET PATCH POST DELETE"
	for step, want := range map[string]string{
		"(defer)": "callback GET", "(reply:a)": edit, "(reply:<@1>)": edit,
		"reply:a": followUp, "(reply:tts)": followUp, "(reply:silent)": followUp,
	} {
		onLateBed(t, step, deferringWorker, func(l *lateBed) {
			l.use("command")
			l.pass(tooLate)
			l.answer(step)
			l.finish()
			l.want("requests", l.requests(), want)
			l.wantRefused("reply:twice", rest.CodeAcknowledged)
		})
	}
}

func TestAnswerInTimeIsLeftAlone(t *testing.T) {
	for name, o := range map[string]lateOptions{
		"worker": deferringWorker, "client": deferringClient,
		"clocks ahead": {settings: link.Settings{Defer: true}, skew: 3 * time.Second},
	} {
		onLateBed(t, name, o, func(l *lateBed) {
			l.use("command")
			l.pass(2200 * time.Millisecond)
			began, asked := time.Now(), l.node.asked.Load()
			l.answer("defer get")
			l.want("the time", time.Since(began).Round(time.Millisecond), 200*time.Millisecond)
			l.want("questions to the leader", l.node.asked.Load(), asked)
			l.finish()
			l.pass(8 * time.Second)
			l.wantShown("thinking")
			l.want("requests", l.requests(), "callback GET")

			l.use("click")
			l.pass(2590 * time.Millisecond)
			l.answer("open:form")
		})
	}
}

func TestAnswerRacesWithTheDeferral(t *testing.T) {
	for name, o := range map[string]lateOptions{"worker": deferringWorker, "client": deferringClient} {
		onLateBed(t, name, o, func(l *lateBed) {
			for _, ms := range []time.Duration{2500, 2599, 2600, 2601, 2602, 2690} {
				l.use("click")
				l.pass(ms * time.Millisecond)
				l.answer("(defer) edit:a")
				l.finish()
				l.wantShown("menu (a)")
			}
			l.want("the last one's requests", l.requests(), "callback callback GET POST PATCH")
		})
	}
}

func TestWhatIsNotDeferred(t *testing.T) {
	for name, c := range map[string]struct {
		lateOptions
		kind, earlier string
	}{
		"switched off":         {lateOptions{}, "command", ""},
		"a key without defer":  {lateOptions{rights: fsm.RightREST}, "command", ""},
		"autocompletion":       {deferringWorker, "autocomplete", ""},
		"a command with modal": {deferringWorker, "command", "open:form"},
		"a button with modal":  {deferringClient, "click", "open:form"},
	} {
		onLateBed(t, name, c.lateOptions, func(l *lateBed) {
			if c.earlier != "" {
				l.use(c.kind)
				l.answer(c.earlier)
			}
			l.use(c.kind)
			l.pass(tooLate)
			l.wantRefused("reply:a", rest.CodeUnknownInteraction)
			l.want("requests", l.requests(), "callback")
		})
	}
	for _, kind := range []string{"click", "form"} {
		onLateBed(t, "nothing waits for a "+kind, deferringWorker, func(l *lateBed) {
			l.use(kind)
			l.finish()
			l.pass(tooLate)
			l.want("requests", l.requests(), "")
		})
		onLateBed(t, "an earlier process's "+kind, deferringWorker, func(l *lateBed) {
			l.use("command")
			l.answer("reply:menu")
			l.awaitUser()
			l.use(kind)
			l.finish()
			l.pass(tooLate)
			l.want("requests", l.requests(), "")
		})
	}
}

// A command that has only answered in public so far may have an option for a private answer.
func TestDeferralIsAlwaysPrivate(t *testing.T) {
	for name, o := range map[string]lateOptions{"worker": deferringWorker, "client": deferringClient} {
		onLateBed(t, name, o, func(l *lateBed) {
			for _, answer := range []string{"reply:a", "reply:a", "(reply:a)"} {
				l.use("command")
				l.pass(tooLate)
				l.wantShown("(thinking)")
				l.answer(answer)
				l.finish()
			}
		})
	}
}

// A form whose process has ended would otherwise look as if it had been accepted.
func TestUnansweredFormFailsVisibly(t *testing.T) {
	for kind, want := range map[string]string{"form": "(%s)", "menu's form": "menu (%s)"} {
		onLateBed(t, kind, deferringWorker, func(l *lateBed) {
			l.use(kind)
			l.pass(tooLate)
			l.finish()
			l.pass(20 * time.Second)
			l.wantShown(fmt.Sprintf(want, deferral.FormUnanswered))
		})
	}
}

func TestUnansweredDeferralIsWithdrawn(t *testing.T) {
	for step, code := range map[string]int64{
		"open:form": rest.CodeUnknownInteraction, "launch": rest.CodeUnknownInteraction, "update:a": codeUnknownMessage,
		"reply:": codeEmptyMessage, "(reply:)": codeEmptyMessage, "(follow:a)": codeUnknownWebhook,
	} {
		onLateBed(t, step, deferringWorker, func(l *lateBed) {
			l.use("command")
			l.pass(10 * time.Second)
			l.wantShown("(thinking)")
			l.wantRefused(step, code)
			l.finish()
			l.pass(7 * time.Second)
			l.wantShown("(" + deferral.Unanswered + ")")
			l.answer("(defer) edit:a") // of a promise that the listener hasn't awaited
			l.pass(time.Second)
			l.wantShown("(a)")
		})
	}
	onLateBed(t, "while a client that catches up is away", deferringWorker, func(l *lateBed) {
		l.key, _ = l.newKey("jda", fsm.RightEvents|fsm.RightCatchUp)
		c := l.nodes[0].dial("v=10")
		c.begun(discord.IntentsAll, "")
		l.say(guildID(0), "x")
		c.event(discord.EventMessageCreate)
		c.drop()
		l.program.done(l.program.gets("run x"))
		l.use("command")
		l.finish()
		l.pass(tooLate)
		l.wantShown("(thinking)")
		l.pass(7 * time.Second)
		l.wantShown("(" + deferral.Unanswered + ")")
	})
}

func TestLateAnswerUnderAnotherEvent(t *testing.T) {
	onLateBed(t, "an awaited click", deferringWorker, func(l *lateBed) {
		l.use("command")
		l.answer("reply:menu")
		command := l.pos
		l.awaitUser()
		l.click()
		l.awaitRun()
		l.finish()
		l.pass(tooLate)
		l.pos = command
		status, _ := l.call("POST", l.callback(), `{"type":5,"data":{"flags":64}}`)
		l.want("the status", status, http.StatusNoContent)
		l.answer("edit:b")
		l.wantShown("menu (b)")
	})
}

func TestTracesOfADeferral(t *testing.T) {
	onLateBed(t, "a repair", deferringWorker, func(l *lateBed) {
		l.use("command")
		l.pass(tooLate)
		l.wantStory(discord.Snowflake(l.in.ID), "1 running",
			"0 deferred | POST /interactions/{id}/{token}/callback 204 0")
		stub := l.direct("GET", l.original(), "").Get("id").Str
		answer := l.answer("reply:a get").Get("id").Str
		l.finish()
		for _, id := range []string{stub, answer} {
			raw := fmt.Appendf(nil, `{"id":%q,"guild_id":"%d"}`, id, guildID(0))
			l.emit(discord.EventMessageDelete, guildID(0), raw)
		}
		l.program.gets("mute MESSAGE_DELETE", "run MESSAGE_DELETE")
		l.nodes[1].View(func(s *fsm.State) { l.want("the counter", s.Bot(bedBot).Deferred, uint64(1)) })
		l.close()
		stories, _ := json.Marshal(l.nodes[0].stories.records)
		l.want("tokens beside the event's", strings.Count(fmt.Sprintf("%s%s", stories, l.log), l.in.Token)-1, 0)
	})
}

func TestEditAfterItsRecordWasDropped(t *testing.T) {
	onLateBed(t, "click", deferringWorker, func(l *lateBed) {
		l.use("click")
		l.pass(tooLate)
		l.answer("(reply:a)")
		l.finish()
		l.pass(time.Second)
		l.must(&fsm.RememberAnswers{Bot: bedBot, Now: time.Now().Add(time.Hour).UnixMilli()})
		l.wantRefused("edit:b", codeUnknownWebhook)
		l.wantShown("menu (a)")
	})
}

func TestPlaceholderHidesNoEmbeds(t *testing.T) {
	onLateBed(t, "click", deferringWorker, func(l *lateBed) {
		l.use("click")
		l.pass(tooLate)
		l.want("the flags", l.answer("defer get").Get("flags").Int(), int64(0))
	})
}

func TestClickWaitsForItsCollector(t *testing.T) {
	const response = 300 * time.Millisecond // until the program has it
	for name, c := range map[string]struct {
		delay time.Duration
		then  string
		want  time.Duration
	}{
		"the listener waits":   {tooLate, link.OpFinal, response},
		"the listener ends":    {tooLate, link.OpDone, response},
		"the listener goes on": {tooLate, link.OpBegan, time.Second},
		"an answer in time":    {0, link.OpBegan, 0},
	} {
		onLateBed(t, name, deferringWorker, func(l *lateBed) {
			l.use("command")
			l.pass(c.delay)
			l.answer("reply:menu")
			m := link.Message{Op: c.then, Event: l.pos, Events: []uint64{l.pos}}
			defer time.AfterFunc(response, func() { _ = l.program.addon.Send(m) }).Stop()
			began := time.Now()
			for range 2 {
				l.click()
				l.awaitRun()
				l.want("the wait", time.Since(began).Round(100*time.Millisecond), c.want)
			}
		})
	}
}

func TestClickWaitsForALateUpdate(t *testing.T) {
	onLateBed(t, "a second page", deferringWorker, func(l *lateBed) {
		l.use("click")
		l.pass(tooLate)
		l.answer("update:page")
		began := time.Now()
		l.click()
		l.awaitRun()
		l.want("the wait", time.Since(began).Round(100*time.Millisecond), time.Second)
	})
}
