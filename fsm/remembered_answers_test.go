package fsm

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

var testNonce = strings.Repeat("n", nonceLength)

// ownMessage is the event for a message that has testNonce. The bot of setup is user 9.
func ownMessage(s int64, author int) Event {
	raw := fmt.Sprintf(`{"id":"77","nonce":%q,"author":{"id":"%d"}}`, testNonce, author)
	return Event{S: s, Type: "MESSAGE_CREATE", Guild: 5, Raw: []byte(raw)}
}

func TestHowLongAnswersAreKept(t *testing.T) {
	const later = 2000 + AnswerLife
	remember := func(pos uint64, a Answer) *RememberAnswers {
		a.Name = testNonce
		return &RememberAnswers{Bot: testBot, Pos: pos, Now: 2000, Answers: []Answer{a}}
	}
	channel := Answer{Status: 201, Body: []byte(`{"id":"7"}`), Object: "/channels/7"}
	role := Answer{Status: 200, Body: []byte(`{"id":"7"}`), Object: "/guilds/5/roles/7"}
	next := func(typ, raw string) *Events { return events(1, 2, Event{S: 3, Type: typ, Guild: 5, Raw: []byte(raw)}) }
	finished := []Command{done(1, "log", joe), done(1, "ping", joe)}
	buried := []Command{done(1, "log", joe), &Fail{
		Bot: testBot, Shard: shard0, Pos: 1, Runner: joe, Failed: []HandlerError{{Handler: "ping", Limit: 1}},
	}}
	retry, deletion := &ResolveDeadLetter{Bot: testBot, Pos: 1, Retry: true}, &RememberAnswers{Bot: testBot, Deleted: "/channels/7"}
	echo := events(1, 2, ownMessage(3, 9))
	of := func(cmds ...Command) []Command { return cmds }
	for name, c := range map[string]struct {
		cmds []Command
		now  int64
		want string // the status and the body; "deleted"; or ""
	}{
		"pending":         {of(remember(1, channel), done(1, "ping", joe)), later, `201 {"id":"7"}`},
		"done":            {append(of(remember(1, channel)), finished...), 2000, ""},
		"late":            {append(finished, remember(1, channel)), 2000, ""},
		"dead letter":     {append(of(remember(1, channel)), buried...), later, `201 {"id":"7"}`},
		"retried":         {append(buried, remember(1, channel), retry), later, `201 {"id":"7"}`},
		"dropped":         {append(buried, remember(1, channel), &ResolveDeadLetter{Bot: testBot, Pos: 1}), 2000, ""},
		"the first stays": {of(remember(1, channel), remember(1, Answer{Status: 200})), 2000, `201 {"id":"7"}`},
		"no event":        {of(remember(0, channel)), later - 1, `201 {"id":"7"}`},
		"expired":         {of(remember(0, channel)), later, ""},
		"deleted, and a late repeat": {
			of(remember(1, channel), deletion, remember(1, channel)), later, "deleted",
		},
		"channel deleted":    {of(remember(1, channel), next("CHANNEL_DELETE", `{"id":"7"}`)), later, "deleted"},
		"thread deleted":     {of(remember(0, channel), next("THREAD_DELETE", `{"id":"7"}`)), 2000, "deleted"},
		"role deleted":       {of(remember(1, role), next("GUILD_ROLE_DELETE", `{"role_id":"7"}`)), later, "deleted"},
		"another is deleted": {of(remember(1, role), next("CHANNEL_DELETE", `{"id":"7"}`)), later, `200 {"id":"7"}`},
		"own message":        {of(echo), 2000, "200 " + string(echo.Evs[0].Raw)},
		"own message, later": {of(echo), 2000 + ownMessageLife, ""},
		"a user's message":   {of(events(1, 2, ownMessage(3, 8))), 2000, ""},
		"unknown":            {of(remember(1, Answer{})), later, "0 "},
		"unknown, then told": {of(remember(1, Answer{}), echo), later, "200 " + string(echo.Evs[0].Raw)},
		"told, then unknown": {of(echo, remember(1, Answer{})), later, "200 " + string(echo.Evs[0].Raw)},
	} {
		t.Run(name, func(t *testing.T) {
			b := setup(t)
			b.must(&Rules{N: KnownRules}, events(1, 1, message(2, 5)))
			for _, cmd := range c.cmds {
				b.must(cmd)
				b.reload()
				b.seen.fill(b.state)
			}
			got := ""
			if a, ok := b.bot().Answer(testNonce, c.now); a.Deleted {
				got = "deleted"
			} else if ok {
				got = fmt.Sprintf("%d %s", a.Status, a.Body)
			}
			if got != c.want {
				t.Errorf("the answer is %q, want %q", got, c.want)
			}
		})
	}
}

// fill has the mirror start from a restored state.
func (m mirror) fill(s *State) {
	for e := range s.bots[testBot].PendingEntries() {
		m[mirrorKey(e)] = e
	}
}

func TestOlderRulesKeepNoAnswers(t *testing.T) {
	b := setup(t)
	b.must(&Rules{N: firstHeldRules}, events(1, 1, ownMessage(2, 9)))
	res := b.do(&RememberAnswers{Bot: testBot, Answers: []Answer{{Name: "a"}}})[0]
	if n := b.bot().answers.byName.Len(); n != 0 || res.Code != Refused {
		t.Errorf("%d answers; RememberAnswers is answered %v", n, res.Code)
	}
}

func TestExpiringAnswersAreBounded(t *testing.T) {
	b := setup(t)
	b.must(&Rules{N: KnownRules}, events(1, 1, message(2, 5)))
	b.Strict = false
	body := bytes.Repeat([]byte("x"), 1<<20)
	b.must(&RememberAnswers{Bot: testBot, Pos: 1, Answers: []Answer{{Name: "of an event", Status: 200, Body: body}}})
	for i := range int64(20) {
		b.must(&RememberAnswers{Bot: testBot, Now: i, Answers: []Answer{{Name: fmt.Sprint(i), Status: 200, Body: body}}})
	}
	for name, want := range map[string]bool{"of an event": true, "4": false, "5": true, "19": true} {
		if _, got := b.bot().Answer(name, 20); got != want {
			t.Errorf("%s is kept: %v", name, got)
		}
	}
	late := events(1, 2, message(3, 5))
	late.At = 20 + AnswerLife
	b.must(late)
	if m := &b.bot().answers; m.byName.Len() != 1 || m.expiring != 0 {
		t.Errorf("%d answers are left, and %d bytes that expire", m.byName.Len(), m.expiring)
	}
}
