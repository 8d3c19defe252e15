package proxy

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/botnode/botnode/discord/sim"
)

// afterPublicDeferral runs a test for a worker and for a client, with the id of the node's "thinking".
func afterPublicDeferral(t *testing.T, name string, test func(l *lateBed, thinking sim.ID)) {
	for who, o := range map[string]lateOptions{"worker": deferringWorker, "client": deferringClient} {
		onLateBed(t, who+" "+name, o, func(l *lateBed) {
			l.use("public")
			test(l, l.awaitThinking())
		})
	}
}

func (l *lateBed) awaitThinking() sim.ID {
	l.pass(tooLate)
	return sim.ID(l.direct("GET", l.original(), "").Get("id").Uint())
}

func (l *lateBed) deleteAsModerator(message sim.ID) {
	l.want("the deletion's error", l.discord.DeleteMessage(l.channel, message), nil)
}

func (l *lateBed) messagesPath() string { return fmt.Sprintf("/channels/%d/messages", l.channel) }

// listed returns the messages that the program finds in the channel.
func (l *lateBed) listed(query string) string {
	status, list := l.call("GET", l.messagesPath()+query, "")
	l.want("the list's status", status, http.StatusOK)
	var texts []string
	for _, m := range list.Array() {
		texts = append(texts, describePost(m))
	}
	return strings.Join(texts, " ")
}

func TestAnswerAfterItsDeferralWasDeleted(t *testing.T) {
	for steps, want := range map[string]string{
		"reply:file get edit:a":            "afile",
		"reply:a follow:b delete":          "b",
		"reply:a (follow:b)":               "a",
		"(reply:a) get edit:b delete":      "",
		"defer get edit:a follow:b":        "a b",
		"defer follow:poll get":            "poll",
		"(defer) follow:a follow:b edit:c": "b",
		"(defer) edit:poll":                "",
	} {
		afterPublicDeferral(t, steps, func(l *lateBed, thinking sim.ID) {
			l.deleteAsModerator(thinking)
			first, others, _ := strings.Cut(steps, " ")
			l.want("the message", l.answer(first).Get("resource.message.id").Str, l.answer("get").Get("id").Str)
			if l.program == nil {
				l.node = l.nodes[1]
			}
			l.answer(others)
			l.finish()
			l.wantShown(want)
		})
	}
}

func TestDeferralIsDeletedDuringTheDelivery(t *testing.T) {
	for _, c := range []struct{ point, steps, want string }{
		{"before GET", "reply:a edit:b", "b"},
		{"after GET", "reply:a edit:b", "b"},
		{"after GET", "reply:tts edit:b", "b"},
		{"after GET", "(reply:a) edit:b", ""},
		{"after PATCH", "(reply:a) edit:b", "(b)"}, // it is a stub by then
		{"after PATCH", "(defer) edit:b", "(b)"},
	} {
		afterPublicDeferral(t, c.point+" "+c.steps, func(l *lateBed, thinking sim.ID) {
			var reached atomic.Bool
			l.faulty[0].intercept(func(point string) error {
				if point == c.point && !reached.Swap(true) {
					l.deleteAsModerator(thinking)
				}
				return nil
			})
			l.answer(c.steps)
			l.finish()
			l.wantShown(c.want)
		})
	}
}

func TestAnswerInTheChannel(t *testing.T) {
	afterPublicDeferral(t, "pings no more", func(l *lateBed, thinking sim.ID) {
		l.deleteAsModerator(thinking)
		message := l.answer("reply:@everyone").Get("resource.message")
		l.want("everyone is pinged", message.Get("mention_everyone").Raw, "false")
	})
	afterPublicDeferral(t, "that stays unseen has the fields that Discord requires", func(l *lateBed, thinking sim.ID) {
		l.deleteAsModerator(thinking)
		_, res := l.call("POST", l.callback()+"?with_response=true",
			`{"type":4,"data":{"flags":64,"embeds":[{"title":"t"}],`+specialPosts["menu"].fields+`}}`)
		const required = "type content mentions mention_roles attachments embeds.0.type timestamp edited_timestamp " +
			"flags components.0.id components.0.components.0.id id channel_id pinned mention_everyone tts author.id " +
			"author.username author.avatar author.discriminator author.public_flags author.flags author.global_name " +
			"author.primary_guild"
		for field := range strings.FieldsSeq(required) {
			l.want(field+" is there", res.Get("resource.message."+field).Exists(), true)
		}
	})
	afterPublicDeferral(t, "fails by the program's faults", func(l *lateBed, thinking sim.ID) {
		l.deleteAsModerator(thinking)
		l.wantRefused("reply:", codeEmptyMessage)
		l.answer("reply:a delete")
		l.wantRefused("edit:b", codeUnknownMessage)
	})
	onLateBed(t, "isn't repeated by a rerun", deferringWorker, func(l *lateBed) {
		l.use("public")
		l.deleteAsModerator(l.awaitThinking())
		l.answer("reply:a follow:b")
		l.crash()
		l.answer("reply:a follow:b")
		l.wantShown("a b")
	})
	onLateBed(t, "that the bot can't write to", deferringWorker, func(l *lateBed) {
		l.channel = sim.ForeignChannel
		l.use("public")
		l.deleteAsModerator(l.awaitThinking())
		l.answer("reply:a edit:b follow:c")
		l.wantShown("")
	})
	onLateBed(t, "isn't sent for the program's own deferral", deferringWorker, func(l *lateBed) {
		l.use("public")
		l.answer("defer")
		l.want("the list", l.listed(""), "thinking")
		l.deleteAsModerator(l.awaitThinking())
		l.wantRefused("follow:a", codeUnknownMessage)
	})
}

func TestListOfMessagesLacksTheNodesDeferral(t *testing.T) {
	for name, o := range map[string]lateOptions{"worker": deferringWorker, "client": deferringClient} {
		onLateBed(t, name, o, func(l *lateBed) {
			l.use("public")
			l.direct("POST", l.messagesPath(), `{"content":"a"}`)
			l.direct("POST", l.messagesPath(), `{"content":"b"}`)
			l.awaitThinking()
			for query, want := range map[string]string{"": "b a", "?limit=1": "b", "?limit=2": "b a"} {
				l.want("the list"+query, l.listed(query), want)
			}
			l.answer("defer")
			l.want("the list after its own deferral", l.listed("?limit=2"), "thinking b")
		})
	}
}

func TestStubIsNoMessageOfTheProgram(t *testing.T) {
	afterPublicDeferral(t, "in a list", func(l *lateBed, _ sim.ID) {
		l.faulty[0].failAt("before DELETE")
		l.faulty[1].failAt("before DELETE")
		l.answer("reply:tts")
		l.wantShown("… tts")
		l.want("the list", l.listed(""), "tts")
	})
	afterPublicDeferral(t, "that the node has deleted first", func(l *lateBed, stub sim.ID) {
		l.answer("(reply:a)")
		l.finish()
		l.wantShown("(a)")
		for id, want := range map[sim.ID]int{stub: http.StatusNoContent, 1: http.StatusNotFound} {
			status, _ := l.call("DELETE", fmt.Sprint(l.messagesPath(), "/", id), "")
			l.want("the status", status, want)
		}
	})
}
