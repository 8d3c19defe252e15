package proxy

import (
	"fmt"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
)

const codeTooManyFollowUps = 40094

// A repeated run's deferral gets its message too, whatever the earlier run has answered.
func TestRepeatedDeferralGetsItsMessage(t *testing.T) {
	for _, c := range []struct {
		lateOptions
		first, second, want string
	}{
		{deferringWorker, "(reply:a)", "ack", "7 menu"},
		{deferringWorker, "(defer)", "ack", "7 menu"},
		{deferringWorker, "ack", "(defer)", "4 (thinking)"},
		{byOrder, "ack", "ack", "7 menu"},
		{byOrder, "(defer)", "(defer)", "4 (thinking)"},
	} {
		for _, delay := range []time.Duration{0, tooLate} {
			onLateBed(t, fmt.Sprint(c.first, " ", c.second, " ", delay), c.lateOptions, func(l *lateBed) {
				l.use("click")
				l.pass(delay)
				l.answer(c.first)
				l.crash()
				resource := l.answer(c.second).Get("resource")
				l.want("the resource", resource.Get("type").Raw+" "+describePost(resource.Get("message")), c.want)
			})
		}
	}
}

func TestFollowUpInPlaceOfTheAnswerNamesItsCommand(t *testing.T) {
	for name, unnamed := range map[string]bool{"x": false, "": true} {
		o := deferringWorker
		o.unnamedMetadata = unnamed
		onLateBed(t, "the name "+name, o, func(l *lateBed) {
			l.use("command")
			l.pass(tooLate)
			message := l.answer("reply:menu").Get("resource.message")
			path := fmt.Sprintf("/channels/%d/messages/%s", l.channel, message.Get("id").Str)
			l.want("Discord has the field", l.direct("GET", path, "").Get("interaction").Exists(), false)
			want := fmt.Sprintf(`["%d",2,%q,%s]`, l.in.ID, name, message.Get("interaction_metadata.user.id").Raw)
			check := func(what string, m gjson.Result) {
				l.want(what, m.Get("interaction.[id,type,name,user.id]").Raw, want)
			}
			check("the answer", message)
			check("its fetch", l.answer("get"))
			check("its edit", l.answer("edit:menu"))
			l.finish()

			l.click()
			l.awaitRun()
			l.killNode()
			l.restart()
			check("a click at another node", gjson.GetBytes(l.running.D, "message"))
			check("its update", l.answer("update:menu").Get("resource.message"))
		})
	}
}

func TestClientSeesTheCommandOfAClickedFollowUp(t *testing.T) {
	onLateBed(t, "a click", deferringClient, func(l *lateBed) {
		l.use("command")
		l.pass(tooLate)
		l.answer("reply:menu")
		command := l.in.ID.String()
		l.token, _ = l.newKey("listener", fsm.RightEvents)
		c := l.nodes[1].dial("v=10")
		c.begun(discord.IntentsAll, "")
		l.click()
		click := c.event(discord.EventInteractionCreate)
		l.want("the command", gjson.GetBytes(click.D, "message.interaction.id").Str, command)
	})
}

func TestDeferralArrivesInTimeFromAfar(t *testing.T) {
	for name, o := range map[string]lateOptions{"worker": deferringWorker, "client": deferringClient} {
		for _, ms := range [][2]time.Duration{{400, 0}, {400, 450}, {0, 800}, {0, 2400}, {1100, 0}} {
			o.requestDelay = ms[0] * time.Millisecond
			o.eventDelay = ms[1] * time.Millisecond
			onLateBed(t, fmt.Sprint(name, " request +", o.requestDelay, " event +", o.eventDelay), o, func(l *lateBed) {
				l.pass(time.Second) // a node without a worker looks once a second whether a new key lets it defer
				for range 3 {
					l.use("command")
					l.pass(5 * time.Second)
					l.answer("(reply:a)")
					l.finish()
					l.wantShown("(a)")
				}
			})
		}
	}
}

func TestLateAnswerLeavesAUserInstallItsFollowUps(t *testing.T) {
	for _, c := range []struct {
		kind, steps    string
		noExternalApps bool
		left           int
	}{
		{"command", "(reply:tts)", false, 5},
		{"command", "(reply:silent)", false, 5},
		{"command", "(reply:a)", false, 5},
		{"command", "reply:a", true, 5},
		{"command", "defer edit:poll", true, 5},
		// Only a follow-up shows this to the right people.
		{"command", "reply:a", false, 4},
	} {
		o := deferringWorker
		o.noExternalApps = c.noExternalApps
		onLateBed(t, fmt.Sprint(c), o, func(l *lateBed) {
			l.channel = sim.ForeignChannel
			l.use(c.kind)
			l.pass(tooLate)
			l.answer(c.steps)
			private := l.answer("get").Get("flags").Int()&postPrivate != 0
			l.want("the answer is private", private, c.noExternalApps || c.steps[0] == '(')
			for n := range c.left {
				l.answer(fmt.Sprint("follow:", n))
			}
			l.wantRefused("follow:last", codeTooManyFollowUps)
		})
	}
}

func TestOddBodiesAfterALateDeferral(t *testing.T) {
	onLateBed(t, "invalid JSON, and a file alone", deferringWorker, func(l *lateBed) {
		l.use("command")
		l.pass(tooLate)
		l.answer("(defer)")
		status, res := l.call("PATCH", l.original(), "{")
		l.want("the error", fmt.Sprint(status, " ", res.Get("code")), "400 50109")

		const form = "--b\r\nContent-Disposition: form-data; name=\"files[0]\"; filename=file\r\n\r\ndata\r\n--b--\r\n"
		status, _ = l.send("PATCH", l.original(), "multipart/form-data; boundary=b", form)
		l.want("the file's status", status, 200)
		l.finish()
		l.wantShown("(file)")
	})
}
