package sim_test

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord/sim"
)

// tour calls every route of a simulator and causes every kind of event, for the tests of their shapes.
type tour struct {
	t       *testing.T
	srv     *server
	gateway *client

	guildID, channelID, memberID sim.ID
	guild, channel, member       string // their paths

	responses []response
	events    []frame
}

// response is the answer to a request of a tour.
type response struct {
	route string
	answer
}

// afterTour makes a tour, and then runs check.
func afterTour(t *testing.T, o sim.Options, check func(*testing.T, *tour)) {
	t.Helper()
	o.Guilds = 2
	onServer(t, free(o), func(t *testing.T, srv *server) {
		x := &tour{t: t, srv: srv, gateway: srv.greeted(), guildID: srv.GuildIDs()[0]}
		x.channelID = srv.TextChannels(x.guildID)[0]
		x.memberID = srv.Members(x.guildID)[2] // neither the owner nor the moderator
		x.guild = "/guilds/" + x.guildID.String()
		x.channel = "/channels/" + x.channelID.String()
		x.member = x.guild + "/members/" + x.memberID.String()
		x.gateway.send(2, identify(srv.Token(), all))
		x.readUntil("GUILD_CREATE")
		x.readUntil("GUILD_CREATE")
		for _, part := range []func(){
			x.account, x.messages, x.channels, x.threads, x.guilds, x.features, x.commands, x.interactions,
			x.gatewayCommands, x.members, x.randomChanges,
		} {
			part()
			x.catchUp()
		}
		check(t, x)
	})
}

func (x *tour) read() frame {
	f := x.gateway.next()
	if f.T != "" {
		x.events = append(x.events, f)
	}
	return f
}

func (x *tour) readUntil(kind string) {
	for x.read().T != kind {
		continue
	}
}

func (x *tour) catchUp() {
	for last := x.srv.LiveSessions()[0].Seq; x.gateway.seq < last; {
		x.read()
	}
}

// request makes a request that must get the status class of want, such as 200 for any success.
func (x *tour) request(want int, method, path string, body any) m {
	x.t.Helper()
	auth := "Bot " + x.srv.Token()
	if strings.HasPrefix(path, "/interactions/") || strings.HasPrefix(path, "/webhooks/") {
		auth = "" // the token in the path is enough
	}
	a := callAs(x.t, x.srv, auth, method, path, body)
	if a.status/100 != want/100 {
		x.t.Errorf("%s %s: status %d: %s", method, path, a.status, a.raw)
	}
	x.responses = append(x.responses, response{x.srv.RouteOf(method, path), a})
	return a.body
}

// do makes a request that must succeed, and returns the id in its response.
func (x *tour) do(method, path string, body any) string {
	x.t.Helper()
	o := x.request(200, method, path, body)
	id, _ := o["id"].(string)
	if sound, isSound := o["sound_id"].(string); isSound {
		return sound
	}
	return id
}

// each makes a request without a body for each path below base.
func (x *tour) each(method, base string, paths ...string) {
	x.t.Helper()
	for _, path := range paths {
		x.do(method, base+path, nil)
	}
}

// lifeOf creates an object in a list, reads both, and edits and deletes the object.
func (x *tour) lifeOf(list string, fields m) {
	x.t.Helper()
	one := list + "/" + x.do("POST", list, fields)
	x.each("GET", "", list, one)
	x.do("PATCH", one, m{"name": "renamed"})
	x.do("DELETE", one, nil)
	x.request(404, "GET", one, nil)
}

func (x *tour) account() {
	x.each("GET", "", "/gateway", "/gateway/bot", "/users/@me", "/users/@me/guilds", "/users/@me/guilds?with_counts=1",
		"/users/"+x.memberID.String(), "/users/"+sim.OwnerID.String(), "/applications/@me", "/oauth2/applications/@me",
		"/voice/regions", "/sticker-packs", "/soundboard-default-sounds")
	x.each("PATCH", "", "/users/@me", "/applications/@me")
	x.request(401, "GET", "/oauth2/@me", nil)
	dm := "/channels/" + x.do("POST", "/users/@me/channels", m{"recipient_id": x.memberID})
	x.do("GET", dm, nil)
	x.do("POST", dm+"/messages", m{"content": "hello"})
	x.say(sim.Say{DM: true, User: x.memberID, Content: "hello"})
}

func (x *tour) say(s sim.Say) sim.ID {
	said, err := x.srv.Say(s)
	x.srv.must(err)
	return said.ID
}

// richMessages are messages with every kind of part, and with as few fields as Discord accepts.
var richMessages = []string{
	`{"embeds":[{"title":"t","fields":[{"name":"n","value":"v"}],"image":{"url":"https://example.com/a.png"}}]}`,
	`{"poll":{"question":{"text":"q"},"answers":[{"poll_media":{"text":"a"}}]}}`,
	`{"components":[{"type":1,"components":[{"type":2,"style":1,"custom_id":"button","emoji":{"id":"1"}}]},
		{"type":1,"components":[{"type":3,"custom_id":"menu",
			"options":[{"label":"l","value":"v","emoji":{"id":"1"}}]}]},
		{"type":1,"components":[{"type":5,"custom_id":"users"}]}]}`,
	`{"flags":32768,"components":[{"type":17,"components":[{"type":14},
		{"type":9,"components":[{"type":10,"content":"c"}],
			"accessory":{"type":11,"media":{"url":"https://example.com/a.png"}}},
		{"type":12,"items":[{"media":{"url":"https://example.com/a.png"}}]},
		{"type":13,"file":{"url":"attachment://a.txt"}}]}]}`,
}

func (x *tour) messages() {
	list := x.channel + "/messages"
	asked := x.say(sim.Say{Channel: x.channelID, Content: "hello <@" + sim.BotID.String() + ">"})
	id := x.do("POST", list, m{"content": "hello", "nonce": "1", "message_reference": m{"message_id": asked}})
	one := list + "/" + id
	x.say(sim.Say{Channel: x.channelID, Content: "thanks", ReplyTo: sim.ParseID(id)})
	_, err := x.srv.Edit(sim.Edit{Channel: x.channelID, Message: asked, Content: "bye"})
	x.srv.must(err)
	var rich []string
	for _, body := range richMessages {
		rich = append(rich, x.do("POST", list, json.RawMessage(body)))
	}
	x.do("PATCH", one, json.RawMessage(richMessages[0]))
	x.do("PATCH", one, json.RawMessage(richMessages[2]))
	x.do("PATCH", list+"/"+asked.String(), m{"flags": 4})
	x.each("PUT", "", one+"/reactions/a/@me", one+"/reactions/b/@me", list+"/pins/"+id, x.channel+"/pins/"+id)
	x.each("GET", "", list, one, one+"/reactions/a", list+"/pins", x.channel+"/pins")
	x.each("POST", "", one+"/crosspost", x.channel+"/typing")
	x.each("DELETE", "", one+"/reactions/a/@me", one+"/reactions/b", one+"/reactions", list+"/pins/"+id,
		x.channel+"/pins/"+id, one)
	x.do("POST", list+"/bulk-delete", m{"messages": rich})
	x.request(400, "POST", list, m{"content": strings.Repeat("x", 2001)})
}

func (x *tour) channels() {
	for _, kind := range []int{0, 2, 4, 5, 13, 15} {
		id := x.do("POST", x.guild+"/channels", m{"name": "new", "type": kind})
		x.do("PATCH", x.guild+"/channels", []m{{"id": id, "position": 1}})
		x.do("PATCH", "/channels/"+id, m{"name": "renamed"})
		x.do("DELETE", "/channels/"+id, nil)
	}
	overwrite := x.channel + "/permissions/" + x.memberID.String()
	x.do("PUT", overwrite, m{"type": 1, "deny": "2048"})
	x.do("POST", x.channel+"/invites", m{})
	x.do("POST", x.channel+"/webhooks", m{"name": "hook"})
	x.each("GET", "", x.channel, x.guild+"/channels", x.channel+"/invites", x.channel+"/webhooks")
	x.do("DELETE", overwrite, nil)
}

func (x *tour) threads() {
	start := x.say(sim.Say{Channel: x.channelID, Content: "a topic"})
	x.do("POST", x.channel+"/messages/"+start.String()+"/threads", m{"name": "of a message"})
	x.do("POST", x.channel+"/threads", m{"name": "alone", "type": 11})
	forum := "/channels/" + x.do("POST", x.guild+"/channels", m{"name": "forum", "type": 15})
	post := x.do("POST", forum+"/threads", m{"name": "post", "message": m{"content": "first"}})
	x.do("GET", "/channels/"+post+"/messages/"+post, nil)
	x.each("GET", "", x.guild+"/threads/active", x.channel+"/threads/archived/public",
		x.channel+"/threads/archived/private")
	truth, _ := x.srv.Truth(x.guildID)
	for _, id := range slices.Sorted(maps.Keys(truth.Threads)) {
		thread := "/channels/" + id.String()
		x.each("PUT", thread, "/thread-members/@me")
		x.each("GET", thread, "", "/thread-members", "/thread-members/"+sim.BotID.String())
		x.each("DELETE", thread, "/thread-members/@me")
		x.do("PATCH", thread, m{"archived": true})
		x.do("DELETE", thread, nil)
	}
}

func (x *tour) guilds() {
	x.each("GET", x.guild, "", "?with_counts=true", "/preview", "/regions", "/audit-logs")
	x.do("PATCH", x.guild, m{"name": "renamed"})
	x.lifeOf(x.guild+"/roles", m{"name": "new"})
	x.do("PATCH", x.guild+"/roles", []m{})
	emoji := "/emojis/" + x.do("POST", x.guild+"/emojis", m{"name": "new"})
	x.each("GET", x.guild, "/emojis", emoji)
	x.do("DELETE", x.guild+emoji, nil)
}

func (x *tour) features() {
	x.lifeOf(x.guild+"/stickers", m{"name": "new", "tags": "new"})
	x.lifeOf(x.guild+"/soundboard-sounds", m{"name": "new"})
	x.lifeOf(x.guild+"/scheduled-events", m{"name": "new", "entity_type": 3, "entity_metadata": m{"location": "here"}})
	channel := x.do("POST", x.guild+"/channels", m{"name": "stage", "type": 13})
	x.do("POST", "/stage-instances", m{"channel_id": channel, "topic": "new"})
	x.do("GET", "/stage-instances/"+channel, nil)
	x.do("PATCH", "/stage-instances/"+channel, m{"topic": "changed"})
	x.do("DELETE", "/stage-instances/"+channel, nil)
}

func (x *tour) commands() {
	app := "/applications/" + sim.BotID.String()
	for _, list := range []string{app + "/commands", app + x.guild + "/commands"} {
		x.lifeOf(list, m{"name": "new", "description": "d"})
		x.do("PUT", list, []m{{"name": "menu", "type": 3}})
	}
	list := app + x.guild + "/commands"
	one := list + "/" + x.do("POST", list, m{"name": "hello", "description": "d", "options": []m{
		{"type": 6, "name": "who", "description": "d"},
	}})
	x.do("PUT", one+"/permissions", m{"permissions": []m{{"id": x.memberID, "type": 2, "permission": true}}})
	x.each("GET", "", list+"/permissions", one+"/permissions")
}

// answer has a user act, and gives the interaction its first answer. It returns the path of the interaction's webhook.
func (x *tour) answer(in sim.Interact, callback m) string {
	sent, err := x.srv.Interact(in)
	x.srv.must(err)
	x.do("POST", "/interactions/"+sent.ID.String()+"/"+sent.Token+"/callback?with_response=true", callback)
	return "/webhooks/" + sim.BotID.String() + "/" + sent.Token
}

func (x *tour) interactions() {
	hello := sim.Interact{Channel: x.channelID, Name: "hello", Options: []m{{"name": "who", "value": x.memberID}}}
	hook := x.answer(hello, m{"type": 5})
	original := hook + "/messages/@original"
	x.do("PATCH", original, json.RawMessage(richMessages[2]))
	click := sim.Interact{
		Channel: x.channelID, Type: 3, Message: sim.ParseID(x.do("GET", original, nil)),
		Data: m{"custom_id": "button", "component_type": 2},
	}
	x.answer(click, m{"type": 7, "data": m{"content": "clicked"}})
	x.answer(click, m{"type": 4, "data": m{"content": "clicked"}})
	x.answer(click, m{"type": 9, "data": m{"custom_id": "form", "title": "t", "components": []m{
		{"type": 1, "components": []m{{"type": 4, "custom_id": "text", "label": "l", "style": 1}}},
	}}})
	submit := sim.Interact{Channel: x.channelID, Type: 5, Data: m{"custom_id": "form", "components": []m{}}}
	x.answer(submit, m{"type": 4, "data": m{"content": "submitted"}})
	x.answer(sim.Interact{Channel: x.channelID, Name: "menu", Target: click.Message}, m{"type": 5})
	x.answer(sim.Interact{DM: true, Name: "any"}, m{"type": 5})
	x.do("DELETE", hook+"/messages/"+x.do("POST", hook, m{"content": "more"}), nil)
}

func (x *tour) gatewayCommands() {
	x.gateway.send(8, m{"guild_id": x.guildID, "query": "", "limit": 0, "presences": true})
	x.readUntil("GUILD_MEMBERS_CHUNK")
	x.gateway.send(31, m{"guild_ids": []sim.ID{x.guildID}})
	x.readUntil("SOUNDBOARD_SOUNDS")
}

func (x *tour) members() {
	role := x.member + "/roles/" + x.do("POST", x.guild+"/roles", m{"name": "given"})
	ban := x.guild + "/bans/" + x.srv.Members(x.guildID)[3].String()
	x.srv.must(x.srv.JoinVoice(x.guildID, x.memberID))
	x.do("PATCH", x.member, m{"nick": "new"})
	x.each("PUT", "", role, ban)
	x.do("GET", x.member, nil)
	x.each("GET", x.guild, "/members?limit=10", "/members/search?query=s", "/bans",
		"/voice-states/"+x.memberID.String())
	x.each("DELETE", "", role, ban, x.member)
}

func (x *tour) randomChanges() {
	x.srv.must(x.srv.Mutate("mixed", 50))
	x.srv.must(x.srv.RunLoad(x.t.Context(), sim.Load{Kind: "blend", Rate: 1000, N: 200, Presences: 10}))
	x.do("DELETE", "/users/@me"+x.guild, nil)
	x.srv.must(x.srv.Invite(x.guildID))
}

// The tests of shapes see only what the tour does.
func TestTourCallsEveryRoute(t *testing.T) {
	afterTour(t, sim.Options{}, func(t *testing.T, x *tour) {
		for _, route := range x.srv.Routes() {
			if !slices.ContainsFunc(x.responses, func(r response) bool { return r.route == route }) {
				t.Errorf("the tour doesn't call %s", route)
			}
		}
	})
}
