package sim_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

const (
	poll    = `{"question":{"text":"Tea?"},"answers":[{"poll_media":{"text":"yes"}},{"poll_media":{"text":"no"}}]}`
	button  = `{"type":2,"style":1,"label":"b","custom_id":"b"}`
	row     = `{"type":1,"components":[` + button + `]}`
	display = `{"type":10,"content":"text"}`
	invalid = "400 50035"
)

// times repeats an element of a JSON list, with # as its number.
func times(n int, element string) string {
	list := make([]string, n)
	for i := range list {
		list[i] = strings.ReplaceAll(element, "#", fmt.Sprint(i))
	}
	return strings.Join(list, ",")
}

func letters(n int) string { return strings.Repeat("é", n) }

// Every route that creates or edits a message has the same rules.
func TestMessagesAreCheckedOnEveryRoute(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const v2 = `"flags":32768,"content":null,"components":`
		numbered := `{"type":2,"style":1,"custom_id":"#"}`
		collapsible := func(inner string) string {
			return `{"type":24,"items":[{"label":"a","components":[` + inner + `]}]}`
		}
		overflow := func(items int) string {
			list := times(items, `{"type":26,"label":"a","custom_id":"#"}`)
			menu := `{"type":25,"groups":[{"components":[` + list + `]}]}`
			return `{"type":1,"components":[` + button + `,` + menu + `]}`
		}
		for fields, outcome := range map[string]string{
			v2 + `[{"type":17,"components":[` + collapsible(overflow(8)) + `]}]`: "ok",
			v2 + `[` + collapsible(times(39, display)) + `]`:                     "ok",
			v2 + `[` + collapsible(times(40, display)) + `]`:                     invalid,
			v2 + `[` + collapsible(collapsible(display)) + `]`:                   invalid,
			v2 + `[` + overflow(9) + `]`:                                         invalid,
			`"components":[` + overflow(1) + `]`:                                 invalid,

			`"content":"` + letters(2000) + `"`:                                           "ok",
			`"content":"` + letters(2001) + `"`:                                           invalid,
			`"content":""`:                                                                "400 50006",
			`"embeds":[{"title":"` + letters(257) + `"}]`:                                 invalid,
			`"embeds":[` + times(11, `{"title":"x"}`) + `]`:                               invalid,
			`"embeds":[` + times(2, `{"description":"`+letters(3000)+`"}`) + `]`:          "ok",
			`"embeds":[` + times(2, `{"description":"`+letters(3001)+`"}`) + `]`:          invalid,
			`"embeds":[{"fields":[` + times(26, `{"name":"a","value":"b"}`) + `]}]`:       invalid,
			`"components":[{"type":1,"components":[` + times(5, numbered) + `]}]`:         "ok",
			`"components":[{"type":1,"components":[` + times(6, numbered) + `]}]`:         invalid,
			`"components":[` + times(6, `{"type":1,"components":[`+numbered+`]}`) + `]`:   invalid,
			`"components":[` + times(2, row) + `]`:                                        invalid,
			`"components":[{"type":1,"components":[{"type":3,"custom_id":"m"}]}]`:         invalid,
			`"components":[` + display + `]`:                                              invalid,
			`"flags":32768,"content":"x","components":[` + display + `]`:                  invalid,
			v2 + `[` + times(40, display) + `]`:                                           "ok",
			v2 + `[{"type":17,"components":[` + times(40, display) + `]}]`:                invalid,
			v2 + `[` + times(2, `{"type":10,"content":"`+letters(2001)+`"}`) + `]`:        invalid,
			v2 + `[{"type":9,"components":[` + display + `],"accessory":` + button + `}]`: "ok",
			v2 + `[{"type":9,"components":[` + display + `]}]`:                            invalid,
			`"content":"x","allowed_mentions":{"parse":["users"],"users":["5"]}`:          invalid,
		} {
			p, body := newPlace(t, sim.Options{}), "{"+fields+"}"
			own := func() string { return p.expect(inChannel, "ok").body["id"].(string) }
			p.expect("POST /channels/$channel/messages "+body, outcome)
			p.expect("PATCH /channels/$channel/messages/"+own()+" "+body, outcome)
			p.expect(p.interact(sim.Interact{Name: "x"}).callback(`{"type":4,"data":`+body+`}`), outcome)
			p.expect(p.click(own()).callback(`{"type":7,"data":`+body+`}`), outcome)
			for _, first := range []string{`{"type":5}`, `{"type":4,"data":{"content":"x"}}`} {
				x := p.interact(sim.Interact{Name: "x"})
				p.expect(x.callback(first), "ok")
				p.expect(x.original("PATCH", body), outcome)
				p.expect(x.followUp(body), outcome)
			}
		}
	})
}

func TestEditsKeepWhatCannotChange(t *testing.T) {
	onPlace(t, func(t *testing.T, p *place) {
		edit := func(body string) string {
			a := p.expect("POST /channels/$channel/messages "+body, "ok")
			return "PATCH /channels/$channel/messages/" + a.body["id"].(string)
		}
		text := edit(`{"content":"x"}`)
		p.expect(text+` {"flags":32768,"components":[`+display+`]}`, invalid) // the text is still there
		p.expect(text+` {"poll":`+poll+`}`, "400 520003")
		v2 := edit(`{"flags":32768,"components":[` + display + `]}`)
		p.expect(v2+` {"flags":0,"content":"x"}`, invalid)
		p.expect(v2+` {"components":[`+display+`,`+row+`]}`, "ok")
		p.expect(edit(`{"poll":`+poll+`}`)+` {"content":"x"}`, "400 520003")
		p.expect(`PATCH /channels/$channel/messages/$theirs {"content":"x"}`, "403 50005")
		p.expect(`PATCH /channels/$channel/messages/$theirs {"flags":4}`, "ok")
	})
}

func TestPollsAreChecked(t *testing.T) {
	onPlace(t, func(t *testing.T, p *place) {
		for _, bad := range []string{
			`{"question":{"text":"Tea?"}}`,
			`{"question":{"text":"Tea?"},"answers":[{"text":"not in poll_media"}]}`,
			`{"question":{"text":"Tea?"},"answers":[` + times(11, `{"poll_media":{"text":"#"}}`) + `]}`,
			strings.Replace(poll, "Tea?", letters(301), 1),
			strings.Replace(poll, "yes", letters(56), 1),
			strings.Replace(poll, "{", `{"duration":769,`, 1),
		} {
			p.expect(`POST /channels/$channel/messages {"poll":`+bad+`}`, invalid)
			x := p.interact(sim.Interact{Name: "x"})
			p.expect(x.callback(`{"type":5}`), "ok")
			p.expect(x.original("PATCH", `{"poll":`+bad+`}`), invalid)
			a := p.expect(x.original("PATCH", `{"poll":`+poll+`}`), "ok")
			mustHave(t, string(a.raw), `{"answer_id":2,"poll_media":{"text":"no"}}`)
		}
	})
}

// FuzzMessageBodies checks that no body panics a route, or leaves a message that isn't JSON.
func FuzzMessageBodies(f *testing.F) {
	for _, seed := range []string{
		`{"content":"@here <@&$role> <@!$member>","message_reference":{"message_id":"$theirs"}}`, `null`, `[]`,
		`{"poll":` + poll + `}`, `{"flags":32768,"components":[` + display + `,` + row + `]}`,
		`{"embeds":[null,5],"attachments":[5,{"id":{}}],"allowed_mentions":{"roles":[null]}}`,
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, body string) {
		p := newPlace(t, sim.Options{})
		own := p.expect(inChannel, "ok").body["id"].(string)
		p.serve("/api/v10", "POST /channels/$channel/messages "+body)
		p.serve("/api/v10", "PATCH /channels/$channel/messages/"+own+" "+body)
		for kind := 4; kind <= 9; kind++ {
			p.serve("/api/v10", p.click(own).callback(fmt.Sprintf(`{"type":%d,"data":%s}`, kind, body)))
		}
		for _, r := range p.History(p.channel) {
			want(t, "channel", object(t, r)["channel_id"], any(p.channel.String()))
		}
	})
}
