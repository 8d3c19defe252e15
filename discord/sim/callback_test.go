package sim_test

import (
	"fmt"
	"testing"

	"github.com/botnode/botnode/discord/sim"
)

// asked is an interaction, which writes the requests that answer it.
type asked struct{ *sim.Interacted }

func (p *place) interact(in sim.Interact) asked {
	p.t.Helper()
	x, err := p.Interact(in)
	p.must(err)
	return asked{x}
}

func (p *place) click(message string) asked {
	p.t.Helper()
	return p.interact(sim.Interact{Type: 3, Message: sim.ParseID(message),
		Data: m{"custom_id": "b", "component_type": 2}})
}

// callback asks for the response as discord.py does.
func (x asked) callback(body string) string {
	return fmt.Sprintf("POST /interactions/%v/%s/callback?with_response=1 %s", x.ID, x.Token, body)
}

func (x asked) followUp(body string) string { return "POST /webhooks/$bot/" + x.Token + " " + body }

func (x asked) original(method, body string) string {
	return method + " /webhooks/$bot/" + x.Token + "/messages/@original " + body
}

// shown returns the texts of the channel's messages after the member's.
func (p *place) shown() string {
	var texts []any
	for _, r := range p.History(p.channel)[1:] {
		texts = append(texts, object(p.t, r)["content"])
	}
	return fmt.Sprint(texts)
}

const modal = `{"custom_id":"f","title":"t",` +
	`"components":[{"type":18,"label":"l","component":{"type":4,"custom_id":"i"}}]}`

func TestEachInteractionHasItsCallbackTypes(t *testing.T) {
	onPlace(t, func(t *testing.T, p *place) {
		own := p.expect(inChannel, "ok").body["id"].(string)
		data := map[int]string{4: `{"content":"x"}`, 7: `{"content":"x"}`, 8: `{"choices":[]}`, 9: modal}
		submitted := func(opener asked) asked {
			p.expect(opener.callback(`{"type":9,"data":`+modal+`}`), "ok")
			return p.interact(sim.Interact{Type: 5, Data: m{"custom_id": "f"}})
		}
		command := func() asked { return p.interact(sim.Interact{Name: "x"}) }
		for _, x := range []struct {
			what, allowed string
			ask           func() asked
		}{
			{"a command", "[4 5 9]", command},
			{"a button", "[4 5 6 7 9]", func() asked { return p.click(own) }},
			{"an autocomplete", "[8]", func() asked { return p.interact(sim.Interact{Type: 4, Name: "x"}) }},
			{"a command's modal", "[4 5]", func() asked { return submitted(command()) }},
			{"a button's modal", "[4 5 6 7]", func() asked { return submitted(p.click(own)) }},
		} {
			var allowed []int
			for kind := 1; kind <= 9; kind++ {
				body, has := data[kind]
				if !has {
					body = "null"
				}
				a := p.serve("/api/v10", x.ask().callback(fmt.Sprintf(`{"type":%d,"data":%s}`, kind, body)))
				if a.status == 200 {
					allowed = append(allowed, kind)
					resource, _ := a.body["resource"].(m)
					want(t, "the resource's type", resource["type"], map[int]any{4: 4.0, 5: 4.0, 6: 7.0, 7: 7.0}[kind])
					want(t, "the response has a message", resource["message"] != nil, kind <= 7)
				}
			}
			want(t, x.what, fmt.Sprint(allowed), x.allowed)
		}
	})
}

func TestUpdatesChangeTheComponentsMessage(t *testing.T) {
	onPlace(t, func(t *testing.T, p *place) {
		own := p.expect(inChannel, "ok").body["id"].(string)
		p.expect(p.click(own).callback(`{"type":7,"data":{"content":"now"}}`), "ok")
		want(t, "after an update", p.shown(), "[now]")

		x := p.click(own)
		p.expect(x.callback(`{"type":6}`), "ok")
		p.expect(x.original("PATCH", `{"content":"later"}`), "ok")
		p.expect(x.followUp(`{"content":"more"}`), "ok")
		want(t, "after a deferred update", p.shown(), "[later more]")
		first, err := x.Answer(within(t))
		p.must(err)
		want(t, "the answer", fmt.Sprint(first.Content, first.Edited), "latertrue")

		p.expect(p.click(own).callback(`{"type":9,"data":`+modal+`}`), "ok")
		x = p.interact(sim.Interact{Type: 5, Data: m{"custom_id": "f"}})
		p.expect(x.callback(`{"type":7,"data":{"content":"filled"}}`), "ok")
		want(t, "after a modal", p.shown(), "[filled more]")
	})
}

func TestADeferralFixesOnlyWhetherItIsEphemeral(t *testing.T) {
	onPlace(t, func(t *testing.T, p *place) {
		for _, c := range []struct{ deferred, edited, flags int }{{64, 0, 64}, {0, 64, 0}, {32768, 0, 0}} {
			x := p.interact(sim.Interact{Name: "x"})
			a := p.expect(x.callback(fmt.Sprintf(`{"type":5,"data":{"flags":%d}}`, c.deferred)), "ok")
			want(t, "loading", a.body["interaction"].(m)["response_message_loading"], true)
			want(t, "flags while loading", p.expect(x.original("GET", ""), "ok").body["flags"],
				any(float64(c.flags|128)))
			p.expect(x.original("PATCH", `{"components":[`+display+`]}`), invalid)
			p.expect(x.followUp(fmt.Sprintf(`{"content":"done","flags":%d}`, c.edited)), "ok")
			answer, err := x.Answer(within(t))
			p.must(err)
			want(t, "flags", answer.Flags, c.flags)
			want(t, "the answer's id", any(answer.ID.String()), a.body["interaction"].(m)["response_message_id"])
		}
		want(t, "shown", p.shown(), "[done done done]")
	})
}

func TestFillingADeferralPingsNobody(t *testing.T) {
	onPlace(t, func(t *testing.T, p *place) {
		mention := fmt.Sprintf("<@%v>", p.Members(p.GuildIDs()[0])[2])
		body := `{"content":"` + mention + `"}`
		edited, followed := p.interact(sim.Interact{Name: "x"}), p.interact(sim.Interact{Name: "x"})
		p.expect(edited.callback(`{"type":5}`), "ok")
		p.expect(followed.callback(`{"type":5}`), "ok")
		p.expect(edited.original("PATCH", body), "ok")
		p.expect(followed.followUp(body), "ok")
		p.expect(followed.followUp(body), "ok")
		for i, pinged := range []string{"", "", mention} {
			want(t, "pinged", p.Ledger().Posted()[i].Pinged, pinged)
		}
	})
}

func TestNoFollowUpAfterALoadingMessageWasDeleted(t *testing.T) {
	onPlace(t, func(t *testing.T, p *place) {
		loading, filled := p.interact(sim.Interact{Name: "x"}), p.interact(sim.Interact{Name: "x"})
		p.expect(loading.callback(`{"type":5}`), "ok")
		p.expect(loading.original("DELETE", ""), "ok")
		want(t, "the code", p.serve("/api/v10", loading.followUp(`{"content":"a"}`)).body["code"], any(10008.0))

		p.expect(filled.callback(`{"type":5}`), "ok")
		p.expect(filled.original("PATCH", `{"content":"stub"}`), "ok")
		p.expect(filled.original("DELETE", ""), "ok")
		p.expect(filled.followUp(`{"content":"b"}`), "ok")
		want(t, "shown", p.shown(), "[b]")
	})
}

func TestModalsAndChoicesAreCheckedAndKept(t *testing.T) {
	onPlace(t, func(t *testing.T, p *place) {
		choices := func(n int) string { return `{"choices":[` + times(n, `{"name":"#","value":#}`) + `]}` }
		for _, c := range []struct {
			in        sim.Interact
			kind      int
			bad, good string
		}{
			{sim.Interact{Type: 4, Name: "x"}, sim.CallbackChoices, choices(26), choices(25)},
			{sim.Interact{Name: "x"}, sim.CallbackModal, `{"custom_id":"f","title":"t","components":[]}`, modal},
		} {
			x := p.interact(c.in)
			p.expect(x.callback(fmt.Sprintf(`{"type":%d,"data":%s}`, c.kind, c.bad)), invalid)
			p.expect(x.callback(fmt.Sprintf(`{"type":%d,"data":%s}`, c.kind, c.good)), "ok")
			got, err := x.Callback(within(t))
			p.must(err)
			want(t, "type", got.Type, c.kind)
			want(t, "data", string(got.Data), c.good)
			p.expect(x.original("PATCH", `{"content":"x"}`), "404 10008")
		}
	})
}
