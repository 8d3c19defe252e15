package sim_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord/sim"
)

func TestWholeFloatsAreIntegers(t *testing.T) {
	const poll = `POST /channels/$channel/messages {"content":"1.0, \" 2.0]","flags":4.0,` +
		`"poll":{"question":{"text":"q"},"answers":[{"poll_media":{"text":"a"}}],"duration":%s}}`
	onPlace(t, func(t *testing.T, p *place) {
		sent := p.expect(fmt.Sprintf(poll, "24.0"), "ok").body
		want(t, "the text", sent["content"], `1.0, " 2.0]`)
		want(t, "the flags", sent["flags"], 4.0)
		for _, hours := range []string{"1.05", "769.0"} {
			want(t, "the status for "+hours, p.serve("/api/v10", fmt.Sprintf(poll, hours)).status, 400)
		}
	})
}

// discord.py sends ids as numbers.
func TestIDsMayBeNumbers(t *testing.T) {
	onPlace(t, func(t *testing.T, p *place) {
		p.expect(`PATCH /guilds/$guild/channels [{"id":$channel,"position":17}]`, "ok")
		want(t, "the position", p.expect("GET /channels/$channel", "ok").body["position"], 17.0)

		p.expect(`PATCH /guilds/$guild/members/$member {"channel_id":$channel}`, "ok")
		truth, _ := p.Truth(p.guild)
		want(t, "the voice channel", object(t, truth.VoiceStates[p.member])["channel_id"], any(p.channel.String()))

		const form = "--b\r\nContent-Disposition: form-data; name=\"files[0]\"; filename=\"f\"\r\n\r\nx\r\n--b--\r\n"
		req := httptest.NewRequest("POST", p.fill("/api/v10/channels/$channel/messages"), strings.NewReader(form))
		req.Header = http.Header{"Authorization": {"Bot any"}, "Content-Type": {"multipart/form-data; boundary=b"}}
		res := httptest.NewRecorder()
		p.ServeHTTP(res, req)
		sent := object(t, res.Body.Bytes())
		edit := fmt.Sprintf(`PATCH /channels/$channel/messages/%s {"content":"x","attachments":[{"id":%s}]}`,
			sent["id"], sent["attachments"].([]any)[0].(m)["id"])
		want(t, "the kept files", len(p.expect(edit, "ok").body["attachments"].([]any)), 1)
	})
}

func TestOnlyAFirstAnswerHasTheFieldInteraction(t *testing.T) {
	onPlace(t, func(t *testing.T, p *place) {
		x := p.interact(sim.Interact{Name: "x"})
		p.expect(x.callback(`{"type":5}`), "ok")
		first := p.expect(x.followUp(`{"content":"fills the deferral"}`), "ok").body
		second := p.expect(x.followUp(`{"content":"follows"}`), "ok").body
		want(t, "the first has it", first["interaction"] != nil, true)
		want(t, "the second has it", second["interaction"] != nil, false)
		want(t, "the second's original", second["interaction_metadata"].(m)["original_response_message_id"], first["id"])
	})
}
