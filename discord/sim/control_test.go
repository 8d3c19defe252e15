package sim_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord/sim"
)

func TestWaitEndsAtEachKindOfAnswer(t *testing.T) {
	onServer(t, sim.Options{Guilds: 1}, func(t *testing.T, srv *server) {
		p := placeOn(t, srv)
		own := p.expect(inChannel, "ok").body["id"]
		bot := login(t, srv, 1).guilds(1)
		for callback, outcome := range map[string]string{
			`{"type":4,"data":{"content":"new"}}`:    "4 new <nil>",
			`{"type":5}`:                             "unanswered",
			`{"type":6}`:                             "6 <nil> <nil>",
			`{"type":7,"data":{"content":"page 2"}}`: "7 page 2 true",
			`{"type":9,"data":` + modal + `}`:        "9 <nil> <nil>",
		} {
			click := fmt.Sprintf(`{"type":3,"message":%q,"wait_ms":3000,"data":{"custom_id":"b"}}`, own)
			done := make(chan answer)
			go func() { done <- srv.do("POST", srv.URL()+"/_sim/interact", strings.NewReader(click)) }()
			x := asked{new(sim.Interacted)}
			p.must(json.Unmarshal(bot.event("INTERACTION_CREATE").D, x.Interacted))
			p.expect(x.callback(callback), "ok")
			got := "unanswered"
			if a := <-done; a.status == http.StatusOK {
				first, _ := a.body["callback"].(map[string]any)
				message, _ := a.body["answer"].(map[string]any)
				got = fmt.Sprintf("%v %v %v", first["type"], message["content"], message["edited"])
			}
			want(t, callback, got, outcome)
		}
	})
}

func TestOpeningADMSendsNoEvent(t *testing.T) {
	onServer(t, sim.Options{Guilds: 1}, func(t *testing.T, srv *server) {
		p := placeOn(t, srv)
		const guildsAndDMs = 1 | 1<<12
		bot := login(t, srv, guildsAndDMs).guilds(1)
		p.expect(`POST /users/@me/channels {"recipient_id":"$member"}`, "ok")
		_, err := p.Say(sim.Say{User: p.member, DM: true, Content: "hello"})
		p.must(err)
		want(t, "the next event", bot.next().T, "MESSAGE_CREATE")
	})
}
