package proxy

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

const (
	toChannel  = "/channels/1/messages"
	toFollowUp = "/webhooks/99/t"
	toCallback = "/interactions/9000000000000000005/t/callback"
)

var creatingRoutes = map[string]string{
	"messages": toChannel, "follow-ups": toFollowUp, "channels": "/guilds/1/channels",
}

func (r *rerunBed) sendRows(route, rows string) {
	for row := range strings.FieldsSeq(rows) {
		r.send("POST", route, fmt.Sprintf(`{"content":%q}`, row))
	}
}

func (r *rerunBed) sendEnforced(text, nonce string) {
	r.send("POST", toChannel, fmt.Sprintf(`{"content":%q,"nonce":%q,"enforce_nonce":true}`, text, nonce))
}

func TestRerunSendsTheRemainingRows(t *testing.T) {
	for name, route := range creatingRoutes {
		for _, c := range [][3]string{{"1 2", "3 4", "1 2 3 4"}, {"1 2", "2 3", "1 2 3"}, {"x x", "x x x", "x x x"}} {
			onReruns(t, name+" "+c[1], func(r *rerunBed, interrupt func()) {
				r.sendRows(route, c[0])
				interrupt()
				r.sendRows(route, c[1])
				r.wantShown(c[2])
			})
		}
	}
}

func TestRerunComparesUploads(t *testing.T) {
	for _, name := range []string{"messages", "follow-ups"} {
		onReruns(t, name, func(r *rerunBed, interrupt func()) {
			r.upload(creatingRoutes[name], `{}`, "a")
			interrupt()
			r.upload(creatingRoutes[name], `{}`, "b")
			r.upload(creatingRoutes[name], `{}`, "a")
			r.wantShown("a b")
		})
	}
	onReruns(t, "first answers", func(r *rerunBed, interrupt func()) {
		r.upload(toCallback, `{"type":4,"data":{}}`, "a")
		interrupt()
		r.upload(toCallback, `{"type":4,"data":{"flags":64}}`, "b")
		r.wantShown("a (b)")
	})
}

func TestMatchingByOrder(t *testing.T) {
	onRerunBedWith(t, fsm.KnownRules, link.Settings{MatchByOrder: true}, func(r *rerunBed) {
		r.sendRows(toChannel, "1 2")
		r.crash()
		r.sendRows(toChannel, "3 4 5")
		r.wantShown("1 2 5")
	})
}

// The nonce is all that Discord knows of a message whose answer its node has taken along.
func TestMatchingByOrderReplacesNonces(t *testing.T) {
	onRerunBedWith(t, fsm.KnownRules, link.Settings{MatchByOrder: true}, func(r *rerunBed) {
		r.sendEnforced("x", "k3j2h1")
		r.killNode()
		r.sendEnforced("x", "z9y8x7")
		r.wantShown("x")
	})
}

// matchByContent overrides the supervisor's MatchByOrder.
func matchByContent(s *fsm.State) fsm.Command {
	b := s.Bot(s.BotNames()[0])
	config := b.Config
	config.WorkerSettings = map[string]string{"worker_match_by_order": "false"}
	text, _ := json.Marshal(config) // the state has read it from JSON
	return &fsm.Configure{Bot: b.Name, Rev: b.ConfigRev, Config: text}
}

// An earlier run has stored its answers by their order, as all versions before 0.2b did.
func TestRerunFindsAnswersByOrder(t *testing.T) {
	for name, route := range creatingRoutes {
		t.Run(name, func(t *testing.T) {
			onRerunBedWith(t, fsm.KnownRules, link.Settings{MatchByOrder: true}, func(r *rerunBed) {
				r.sendRows(route, "title 1")
				r.commit(r.nodes[0], matchByContent)
				r.program.s.expect(link.OpSettings)
				r.crash()
				r.sendRows(route, "title 2")
				r.wantShown("title 1 2")
			})
		})
	}
}

func TestRandomNoncesDoNotDouble(t *testing.T) {
	for name, nonces := range map[string][2]string{
		"marked by the add-on": {"bn-_17446744073709551615", "bn-_912345678901234567"},
		"not marked":           {"1454800000000004096", "1454800004194308096"},
		"the bot's":            {"k3j2h1", "z9y8x7"},
	} {
		onReruns(t, name, func(r *rerunBed, interrupt func()) {
			r.sendEnforced("x", nonces[0])
			interrupt()
			r.sendEnforced("x", nonces[1])
			r.wantShown("x")
		})
	}
}

// A bot may know the event of its own message by the nonce.
func TestOwnNonceStaysIfItIsNotEnforced(t *testing.T) {
	onRerunBed(t, fsm.KnownRules, func(r *rerunBed) {
		r.send("POST", toChannel, `{"content":"x","nonce":"mine"}`)
		if got := r.chat.posts[0].Nonce; got != "mine" {
			r.t.Errorf("Discord has got the nonce %q", got)
		}
	})
}

func TestOwnNonceMakesOneMessage(t *testing.T) {
	const id = farID + 1
	for _, nonce := range []string{"welcome-7", "42", "507f1f77bcf86cd799439011", "1454800000000004096", fmt.Sprint(id)} {
		onReruns(t, nonce, func(r *rerunBed, interrupt func()) {
			r.command(id - farID)
			r.running = r.program.gets("run INTERACTION_CREATE")
			r.sendEnforced("first", nonce)
			r.command(id - farID)
			interrupt()
			r.running = r.program.gets("run INTERACTION_CREATE", "run INTERACTION_CREATE")
			r.sendEnforced("second", nonce)
			r.wantShown("first")
		})
	}
	t.Run("like a library's", func(t *testing.T) {
		onRerunBed(t, fsm.KnownRules, func(r *rerunBed) {
			r.sendEnforced("first", fmt.Sprint(id))
			r.crash()
			r.command(6)
			r.running = r.program.gets("run INTERACTION_CREATE")
			r.sendEnforced("second", fmt.Sprint(id))
			r.running = tagged{}
			r.sendEnforced("of a timer", fmt.Sprint(id))
			r.wantShown("first")
		})
	})
}

func TestRerunSendsADeletedMessageAgain(t *testing.T) {
	onReruns(t, "own nonce", func(r *rerunBed, interrupt func()) {
		r.sendEnforced("x", "own")
		r.send("DELETE", toChannel+"/0", "")
		interrupt()
		r.sendEnforced("x", "own")
		r.wantShown("x x") // chat deletes nothing
	})
}

// answer takes steps such as reply:text, which are private in parentheses.
func (r *rerunBed) answer(steps string) {
	for step := range strings.FieldsSeq(steps) {
		flags := strings.Count(step, "(") * postPrivate
		verb, text, _ := strings.Cut(strings.Trim(step, "()"), ":")
		data := fmt.Sprintf(`{"content":%q,"flags":%d}`, text, flags)
		switch verb {
		case "reply":
			r.send("POST", toCallback+"?with_response=true", `{"type":4,"data":`+data+`}`)
		case "defer":
			r.send("POST", toCallback, `{"type":5,"data":`+data+`}`)
		case "follow":
			r.send("POST", toFollowUp, data)
		case "edit":
			r.send("PATCH", toFollowUp+"/messages/%40original", data)
		case "finish":
			r.program.late = true
		}
	}
}

func TestRerunAnswersDifferently(t *testing.T) {
	for _, c := range []struct{ first, second, want string }{
		{"reply:a", "reply:a edit:b", "b"},
		{"(reply:a)", "(reply:a)", "(a)"},
		{"reply:1 follow:2", "reply:3 follow:4", "1 2 3 4"},
		{"reply:a", "(reply:b)", "a (b)"},
		{"reply:a", "(reply:a) finish edit:b", "a (b)"},
		{"reply:a", "(defer) edit:b", "a (b)"},
		{"defer", "reply:a", "a"},
		{"defer", "(reply:a)", "… (a)"},
		{"defer", "(defer) edit:a", "… (a)"},
		{"(defer) follow:a", "(defer) follow:a follow:b", "(a) b"},
		{"(defer) follow:a", "(defer) follow:b follow:c", "(a) (b) c"},
		{"(defer) follow:a", "(defer) finish follow:b", "(a) (b)"},
		{"(defer)", "(defer) edit:a follow:b", "(a) b"},
	} {
		onReruns(t, c.first+" then "+c.second, func(r *rerunBed, interrupt func()) {
			r.answer(c.first)
			interrupt()
			r.answer(c.second)
			r.wantShown(c.want)
		})
	}
}
