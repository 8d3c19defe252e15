package sim_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

func TestWhoIsPinged(t *testing.T) {
	const (
		everybody = "@everyone <@&$role> <@$member>"
		text      = `"content":"<@!$member> <@&$role> @everyone <@5> <@&5> <@$member>"`
		reply     = `"content":"x","message_reference":{"message_id":"$theirs"}`
		widened   = text + `,"allowed_mentions":{"parse":["users","roles","everyone"]}`
	)
	mayNot := func(p *place) { p.must(p.Deny(sim.BotID, p.channel, sim.MentionEveryone)) }
	for _, x := range []struct {
		fields            string
		before            func(*place)
		message, answered string // who is pinged by a channel's message, and by an interaction's
	}{
		{text, nil, everybody, "<@$member>"},
		{widened, nil, everybody, everybody},
		{text + `,"allowed_mentions":{}`, nil, "", ""},
		{text + `,"allowed_mentions":{"roles":["$role"],"users":["$owner"]}`, nil, "<@&$role>", "<@&$role>"},
		{`"content":"@here"`, nil, "@here", ""},
		{`"embeds":[{"description":"` + everybody + `"}]`, nil, "", ""},
		{`"flags":32768,"components":[{"type":10,"content":"` + everybody + `"}]`, nil, everybody, "<@$member>"},
		{reply, nil, "<@$member>", ""},
		{reply + `,"allowed_mentions":{"parse":["users"]}`, nil, "", ""},
		{widened + `,"flags":64`, nil, everybody, ""}, // only the owner sees that answer
		{widened, mayNot, "<@$member>", "<@$member>"},
		{widened, func(p *place) {
			mayNot(p)
			p.expect(`PATCH /guilds/$guild/roles/$role {"mentionable":true}`, "ok")
			p.must(p.Deny(p.member, p.channel, sim.ViewChannel))
		}, "<@&$role>", "<@&$role>"},
	} {
		p := newPlace(t, sim.Options{})
		if x.before != nil {
			x.before(p)
		}
		p.expect("POST /channels/$channel/messages {"+x.fields+"}", "ok")
		p.expect(p.interact(sim.Interact{Name: "x"}).callback(`{"type":4,"data":{`+x.fields+`}}`), "ok")
		posted := p.Ledger().Posted()
		want(t, "a message with "+x.fields, posted[0].Pinged, p.fill(x.message))
		want(t, "an answer with "+x.fields, posted[1].Pinged, p.fill(x.answered))
	}
}

func TestARepeatAndAnEditPingNobody(t *testing.T) {
	p := newPlace(t, sim.Options{})
	const twice = `POST /channels/$channel/messages {"content":"<@$member>","nonce":"n","enforce_nonce":true}`
	p.expect(twice, "ok")
	id := p.expect(twice, "ok").body["id"].(string)
	a := p.expect("PATCH /channels/$channel/messages/"+id+` {"content":"@everyone"}`, "ok")
	want(t, "mentions after the edit", fmt.Sprint(a.body["mention_everyone"], a.body["mentions"]), "true []")
	posted := p.Ledger().Posted()
	want(t, "posted", len(posted), 2)
	want(t, "pinged by the first", posted[0].Pinged, p.fill("<@$member>"))
	want(t, "pinged by the repeat", posted[1].Pinged, "")
}

func TestUsersMentionEditReactAndWriteDMs(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		const intents = 1 | 1<<9 | 1<<10 | 1<<12 // guilds, their messages and reactions, DMs; no message content
		p := placeOn(t, start(t, free(sim.Options{Guilds: 1})))
		c := login(t, p.server, intents).guilds(1)

		said, err := p.Say(sim.Say{User: p.member, Content: p.fill("<@$owner> <@$bot> <@&$role> @everyone")})
		p.must(err)
		e := object(t, c.event("MESSAGE_CREATE").D)
		mustHave(t, e["content"].(string), "@everyone") // it mentions the bot
		first := e["mentions"].([]any)[0].(m)
		want(t, "mentioned", fmt.Sprint(first["id"], " ", first["member"] != nil), p.fill("$owner true"))
		want(t, "others", fmt.Sprint(e["mention_roles"], e["mention_everyone"]), p.fill("[$role] true"))

		_, err = p.Edit(sim.Edit{Channel: p.channel, Message: said.ID, Content: "nobody"})
		p.must(err)
		e = object(t, c.event("MESSAGE_UPDATE").D)
		want(t, "edited", fmt.Sprintf("%q %v %v", e["content"], e["mentions"], e["edited_timestamp"] != nil),
			`"" [] true`)

		for _, r := range []sim.Reaction{
			{User: p.member}, {User: p.member}, {User: p.owner}, {User: p.owner, Remove: true},
		} {
			r.Channel, r.Message, r.Emoji = p.channel, p.theirs, "x"
			_, err = p.React(r)
			p.must(err)
		}
		e = object(t, c.event("MESSAGE_REACTION_ADD").D)
		want(t, "who reacted", e["member"].(m)["user"].(m)["id"], any(p.member.String()))
		p.expect("PUT /channels/$channel/messages/$theirs/reactions/x/@me", "ok")
		mustHave(t, string(p.expect("GET /channels/$channel/messages/$theirs", "ok").raw), `"count":2`)
		users := string(p.expect("GET /channels/$channel/messages/$theirs/reactions/x", "ok").raw)
		want(t, "users", fmt.Sprint(strings.Count(users, "username"), strings.Contains(users, p.member.String())),
			"2 true")

		said, err = p.Say(sim.Say{User: p.member, DM: true, Content: "private"})
		p.must(err)
		e = object(t, c.event("MESSAGE_CREATE").D)
		got := fmt.Sprintf("%v %v %v", e["content"], e["guild_id"], e["author"].(m)["id"])
		want(t, "a DM", got, p.fill("private <nil> $member"))
		dm := p.expect(`POST /users/@me/channels {"recipient_id":"$member"}`, "ok")
		want(t, "its channel", dm.body["id"], any(said.Channel.String()))
	})
}
