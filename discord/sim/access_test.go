package sim_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// place is a guild and what is in it, on a server that answers without a socket.
type place struct {
	*server
	t                                 *testing.T
	guild, channel, thread            sim.ID
	owner, moderator, member          sim.ID
	role, botRole, moderators, theirs sim.ID // theirs is a message of the member
}

func newPlace(t *testing.T, o sim.Options) *place {
	t.Helper()
	o.Guilds, o.Members, o.Latency = 1, 6, -1
	return placeOn(t, offline(t, free(o)))
}

// onPlace runs a test with a place, on the virtual clock.
func onPlace(t *testing.T, test func(*testing.T, *place)) {
	t.Helper()
	simtest.Run(t, func(t *testing.T) { test(t, newPlace(t, sim.Options{})) })
}

func placeOn(t *testing.T, srv *server) *place {
	t.Helper()
	p := &place{server: srv, t: t, guild: srv.GuildIDs()[0]}
	p.channel = p.TextChannels(p.guild)[0]
	users := p.Members(p.guild)
	p.owner, p.moderator, p.member = users[0], users[1], users[3]
	truth, _ := p.Truth(p.guild)
	for p.thread = range truth.Threads {
		break
	}
	named := map[any]sim.ID{}
	for id, r := range truth.Roles {
		named[object(t, r)["name"]] = id
	}
	p.role, p.botRole, p.moderators = named["role 1"], named["simbot"], named["moderators"]
	said, err := p.Say(sim.Say{User: p.member, Content: "theirs"})
	p.must(err)
	p.theirs = said.ID
	return p
}

func object(t *testing.T, r []byte) (o m) {
	t.Helper()
	if err := json.Unmarshal(r, &o); err != nil {
		t.Fatal(err)
	}
	return o
}

// fill replaces names such as $channel by their ids.
func (p *place) fill(s string) string {
	return strings.NewReplacer(
		"$guild", p.guild.String(), "$channel", p.channel.String(), "$thread", p.thread.String(),
		"$owner", p.owner.String(), "$moderators", p.moderators.String(), "$moderator", p.moderator.String(),
		"$member", p.member.String(), "$role", p.role.String(), "$botrole", p.botRole.String(),
		"$theirs", p.theirs.String(), "$bot", sim.BotID.String(),
	).Replace(s)
}

// serve handles a request that is written as "METHOD PATH BODY".
func (p *place) serve(prefix, request string) answer {
	words := append(strings.SplitN(p.fill(request), " ", 3), "")
	req := httptest.NewRequestWithContext(p.t.Context(), words[0], prefix+words[1], strings.NewReader(words[2]))
	req.Header.Set("Authorization", "Bot any")
	rec := httptest.NewRecorder()
	p.ServeHTTP(rec, req)
	a := answer{status: rec.Code, header: rec.Header(), raw: rec.Body.Bytes()}
	_ = json.Unmarshal(a.raw, &a.body)
	return a
}

// expect sends a request of the bot, and checks its outcome: "ok", or status and code.
func (p *place) expect(request, outcome string) answer {
	p.t.Helper()
	a, got := p.serve("/api/v10", request), "ok"
	if a.status >= 300 {
		got = fmt.Sprint(a.status, code(a))
	}
	if got != outcome {
		p.t.Errorf("%.200s: %s, want %s: %.300s", request, got, outcome, a.raw)
	}
	return a
}

const (
	inChannel = `POST /channels/$channel/messages {"content":"x"}`
	inThread  = `POST /channels/$thread/messages {"content":"x"}`
	forbidden = "403 50013"
)

func TestEachRequestNeedsItsPermission(t *testing.T) {
	const messages, theirs = "POST /channels/$channel/messages ", "/channels/$channel/messages/$theirs"
	for _, x := range []struct {
		needs            sim.Permissions
		request, outcome string
	}{
		{sim.ViewChannel, inChannel, "403 50001"},
		{sim.ViewChannel, inThread, "403 50001"},
		{sim.ViewChannel, "GET /channels/$channel", "403 50001"},
		{sim.SendMessages, inChannel, forbidden},
		{sim.SendMessages, "POST /channels/$channel/typing", forbidden},
		{sim.SendMessagesInThreads, inThread, forbidden},
		{sim.EmbedLinks, messages + `{"embeds":[{"title":"x"}]}`, forbidden},
		{sim.SendTTSMessages, messages + `{"content":"x","tts":true}`, forbidden},
		{sim.SendPolls, messages + `{"poll":` + poll + `}`, forbidden},
		{sim.ReadMessageHistory, messages + `{"content":"x","message_reference":{"message_id":"$theirs"}}`,
			"403 160002"},
		{sim.AddReactions, "PUT " + theirs + "/reactions/x/@me", forbidden},
		{sim.ManageMessages, "DELETE " + theirs, forbidden},
		{sim.ManageMessages, "DELETE " + theirs + "/reactions/x/$member", forbidden},
		{sim.PinMessages, "PUT /channels/$channel/messages/pins/$theirs", forbidden},
		{sim.CreateInvite, "POST /channels/$channel/invites", forbidden},
		{sim.ManageWebhooks, `POST /channels/$channel/webhooks {"name":"x"}`, forbidden},
		{sim.CreatePublicThreads, `POST /channels/$channel/threads {"name":"x"}`, forbidden},
		{sim.ManageThreads, "DELETE /channels/$thread", forbidden},
		{sim.ManageChannels, "DELETE /channels/$channel", forbidden},
		{sim.ManageChannels, `POST /guilds/$guild/channels {"name":"x"}`, forbidden},
		{sim.ManageRoles, `PUT /channels/$channel/permissions/$member {"type":1,"allow":"1024"}`, forbidden},
		{sim.ManageRoles, "PUT /guilds/$guild/members/$member/roles/$role", forbidden},
		{sim.BanMembers, `POST /guilds/$guild/roles {"permissions":"4"}`, forbidden},
		{sim.BanMembers, "PUT /guilds/$guild/bans/$member", forbidden},
		{sim.KickMembers, "DELETE /guilds/$guild/members/$member", forbidden},
		{sim.ManageNicknames, `PATCH /guilds/$guild/members/$member {"nick":"x"}`, forbidden},
		{sim.ChangeNickname, `PATCH /guilds/$guild/members/@me {"nick":"x"}`, forbidden},
		{sim.ModerateMembers, `PATCH /guilds/$guild/members/$member {"communication_disabled_until":null}`, forbidden},
		{sim.ManageGuild, `PATCH /guilds/$guild {"name":"x"}`, forbidden},
	} {
		for _, all := range []bool{false, true} {
			p := newPlace(t, sim.Options{AllRights: all})
			p.must(p.Deny(sim.BotID, p.guild, x.needs))
			p.expect(x.request, x.outcome)
			p.must(p.Allow(sim.BotID, p.guild, x.needs))
			p.expect(x.request, "ok")
		}
	}
}

func TestOverwritesApplyInDiscordsOrder(t *testing.T) {
	p := newPlace(t, sim.Options{})
	p.must(p.Deny(p.guild, p.channel, sim.SendMessages))
	p.expect(inChannel, forbidden)
	p.expect(inThread, "ok")
	p.must(p.Allow(p.botRole, p.channel, sim.SendMessages))
	p.expect(inChannel, "ok")
	p.expect("PUT /guilds/$guild/members/$bot/roles/$role", "ok")
	p.must(p.Deny(p.role, p.channel, sim.SendMessages))
	p.expect(inChannel, "ok") // among roles, allowing wins
	p.must(p.Deny(sim.BotID, p.channel, sim.SendMessages))
	p.expect(inChannel, forbidden)
	p.must(p.Allow(sim.BotID, p.guild, sim.Administrator))
	p.expect(inChannel, "ok")
}

func TestTheBotActsOnlyBelowItsRole(t *testing.T) {
	for request, outcome := range map[string]string{
		"PUT /guilds/$guild/bans/$owner":                                            forbidden,
		"PUT /guilds/$guild/bans/$moderator":                                        forbidden,
		"PUT /guilds/$guild/bans/$member":                                           "ok",
		"PUT /guilds/$guild/bans/5":                                                 "ok",
		"DELETE /guilds/$guild/members/$moderator":                                  forbidden,
		"DELETE /guilds/$guild/members/5":                                           "404 10007",
		`PATCH /guilds/$guild/members/$owner {"nick":"x"}`:                          forbidden,
		`PATCH /guilds/$guild/members/$member {"roles":["$moderators"]}`:            forbidden,
		`PATCH /guilds/$guild/members/$moderator {"roles":["$moderators","$role"]}`: "ok",
		"PUT /guilds/$guild/members/$member/roles/$moderators":                      forbidden,
		"PUT /guilds/$guild/members/$owner/roles/$role":                             "ok",
		`PATCH /guilds/$guild/roles/$botrole {"name":"x"}`:                          forbidden,
		"DELETE /guilds/$guild/roles/$moderators":                                   forbidden,
	} {
		p := newPlace(t, sim.Options{BotPermissions: sim.Administrator})
		p.expect(request, outcome)
	}
	p := newPlace(t, sim.Options{AllRights: true})
	p.expect("PUT /guilds/$guild/bans/$owner", "ok")
	p.expect("PUT /guilds/$guild/bans/$moderator", "ok")
	p.must(p.Promote(p.guild, p.member))
	p.expect("PUT /guilds/$guild/bans/$member", forbidden)
}

func TestWhatIsGoneIsRefused(t *testing.T) {
	p := newPlace(t, sim.Options{})
	p.expect("DELETE /channels/$channel/messages/$theirs", "ok")
	const reply = `POST /channels/$channel/messages {"content":"x","message_reference":{"message_id":"$theirs"`
	p.expect(reply+"}}", "400 50035")
	p.expect(reply+`,"fail_if_not_exists":false}}`, "ok")
	p.must(p.RemoveGuild(p.guild))
	p.expect(inChannel, "403 50001")
	p.expect("GET /guilds/$guild/invites", "404 10004")
	p.must(p.Invite(p.guild))
	p.expect(inChannel, "ok")
	p.must(p.DeleteChannel(p.channel))
	for _, request := range []string{
		inChannel, inThread, "GET /channels/$channel/pins", "GET /channels/$channel/messages/5",
	} {
		p.expect(request, "404 10003")
	}
	requests := p.Ledger().Requests()
	want(t, "the ledger's code", requests[len(requests)-1].Code, 10003)
}

func TestClosedDMsCountAsInvalidRequests(t *testing.T) {
	p := newPlace(t, sim.Options{InvalidLimit: 2})
	p.CloseDMs(p.member)
	dm := p.expect(`POST /users/@me/channels {"recipient_id":"$member"}`, "ok")
	write := fmt.Sprintf(`POST /channels/%s/messages {"content":"x"}`, dm.body["id"])
	p.expect(write, "403 50007")
	p.OpenDMs(p.member)
	p.expect(write, "ok")
	p.CloseDMs(p.member)
	p.expect(write, "403 50007")
	p.expect(inChannel, "429 0") // the address is banned
}

func TestApplicationsOwnerGetsDMs(t *testing.T) {
	p := newPlace(t, sim.Options{})
	dm := p.expect(fmt.Sprintf(`POST /users/@me/channels {"recipient_id":"%d"}`, sim.OwnerID), "ok")
	write := fmt.Sprintf(`POST /channels/%s/messages {"content":"x"}`, dm.body["id"])
	p.expect(write, "ok")
	p.CloseDMs(sim.OwnerID)
	p.expect(write, "403 50007")
}

func TestArchivedAndLockedThreads(t *testing.T) {
	p := newPlace(t, sim.Options{})
	edit := fmt.Sprintf(`PATCH /channels/$thread/messages/%s {"content":"y"}`, p.expect(inThread, "ok").body["id"])
	p.must(p.SetThread(p.thread, true, false))
	p.expect(edit, "400 50083")
	p.expect(inThread, "ok") // which makes it active
	p.expect(edit, "ok")
	p.must(p.SetThread(p.thread, false, true))
	p.expect(inThread, "ok")
	p.must(p.Deny(sim.BotID, p.thread, sim.ManageThreads))
	p.expect(inThread, "403 160005")
	p.expect(edit, "403 160005")
	p.expect(`PATCH /channels/$thread {"locked":false}`, "403 160005")
	want(t, "a member writes", p.writes(p.member, p.thread), false)
	want(t, "a moderator writes", p.writes(p.moderator, p.thread), true)
}

// writes reports whether Discord takes a user's message.
func (p *place) writes(user, channel sim.ID) bool {
	p.t.Helper()
	_, err := p.Say(sim.Say{User: user, Channel: channel, Content: "x"})
	if !errors.Is(err, sim.ErrRefused) {
		p.must(err)
	}
	return err == nil
}

func TestSlowMode(t *testing.T) {
	onPlace(t, func(t *testing.T, p *place) {
		p.must(p.SetSlowMode(p.channel, 10*time.Second))
		p.expect(inChannel, "ok")
		want(t, "a member's first", p.writes(p.member, p.channel), true)
		time.Sleep(4 * time.Second)
		a := p.expect(inChannel, "429 20016")
		want(t, "retry_after", a.body["retry_after"], any(6.0))
		want(t, "Retry-After", a.header.Get("Retry-After"), "6")
		want(t, "a member's second", p.writes(p.member, p.channel), false)
		want(t, "a moderator's first", p.writes(p.moderator, p.channel), true)
		want(t, "a moderator's second", p.writes(p.moderator, p.channel), true)
		time.Sleep(6 * time.Second)
		p.expect(inChannel, "ok")
		p.must(p.Allow(sim.BotID, p.channel, sim.BypassSlowMode))
		p.expect(inChannel, "ok")
	})
}

func TestMembersAreRefusedToo(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		for _, all := range []bool{false, true} {
			p := newPlace(t, sim.Options{AllRights: all})
			p.expect(`PUT /applications/$bot/commands [
			{"name":"ban","description":"x","default_member_permissions":"4","contexts":[0]},
			{"name":"setup","description":"x","default_member_permissions":"0"},
		{"name":"help","description":"x"}]`, "ok")
			runs := func(in sim.Interact) bool {
				_, err := p.Interact(in)
				if !errors.Is(err, sim.ErrRefused) {
					p.must(err)
				}
				return err == nil
			}
			want(t, "a member's /ban", runs(sim.Interact{Name: "ban", User: p.member}), all)
			want(t, "a moderator's /ban", runs(sim.Interact{Name: "ban", User: p.moderator}), true)
			want(t, "a moderator's /setup", runs(sim.Interact{Name: "setup", User: p.moderator}), all)
			want(t, "the owner's /setup", runs(sim.Interact{Name: "setup"}), true)
			want(t, "/ban in DMs", runs(sim.Interact{Name: "ban", DM: true}), all)
			want(t, "/help in DMs", runs(sim.Interact{Name: "help", DM: true}), true)
			until := time.Now().Add(time.Hour).Format(time.RFC3339)
			p.expect(`PATCH /guilds/$guild/members/$member {"communication_disabled_until":"`+until+`"}`, "ok")
			want(t, "writing in a time-out", p.writes(p.member, p.channel), all)
		}
	})
}

func TestChannelsThatTheBotCannotViewAreObfuscated(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		p := placeOn(t, start(t, free(sim.Options{Guilds: 1, IdentifyWindow: time.Nanosecond})))
		p.expect(`PATCH /channels/$channel {"topic":"secret"}`, "ok")
		c := login(t, p.server, all).guilds(1)
		hidden := func(channel m) {
			t.Helper()
			want(t, "id", channel["id"], any(p.channel.String()))
			want(t, "name", channel["name"], "___hidden___")
			want(t, "topic", channel["topic"], nil)
			want(t, "flags", channel["flags"], any(float64(1<<17)))
			overwrites := fmt.Sprint(channel["permission_overwrites"])
			want(t, "overwrites", overwrites, p.fill("[map[allow:0 deny:1024 id:$guild type:0]]"))
		}
		p.must(p.Deny(p.guild, p.channel, sim.ViewChannel))
		hidden(object(t, c.event("CHANNEL_UPDATE").D))
		guild := object(t, login(t, p.server, all).event("GUILD_CREATE").D)
		hidden(guild["channels"].([]any)[0].(m))
		want(t, "threads", len(guild["threads"].([]any)), 0)
		listed := p.expect("GET /guilds/$guild/channels", "ok")
		want(t, "listed", strings.Contains(string(listed.raw), p.channel.String()), false)

		said, err := p.Say(sim.Say{Content: "unseen"})
		p.must(err)
		want(t, "sessions that got a message", said.Delivered, 0)
		x := p.interact(sim.Interact{Name: "x"})
		in := object(t, c.event("INTERACTION_CREATE").D)
		want(t, "the interaction's channel", in["channel"].(m)["topic"], "secret")
		want(t, "app_permissions", in["app_permissions"], "0")
		p.expect(x.callback(`{"type":4,"data":{"content":"x"}}`), "ok")

		p.must(p.Allow(sim.BotID, p.guild, sim.Administrator)) // no change of the channel itself
		want(t, "topic", object(t, c.event("CHANNEL_UPDATE").D)["topic"], "secret")
	})
}

func TestACategoryIsVisibleThroughItsChannels(t *testing.T) {
	p := newPlace(t, sim.Options{})
	category := p.expect(`POST /guilds/$guild/channels {"name":"staff","type":4}`, "ok").body["id"].(string)
	p.must(p.Deny(p.guild, sim.ParseID(category), sim.ViewChannel))
	listed := func() bool {
		return strings.Contains(string(p.expect("GET /guilds/$guild/channels", "ok").raw), "staff")
	}
	want(t, "without a channel", listed(), false)
	p.expect(`PATCH /channels/$channel {"parent_id":"`+category+`"}`, "ok")
	want(t, "with a channel", listed(), true)
}

func TestRefusalsThroughTheControlAPI(t *testing.T) {
	p := newPlace(t, sim.Options{})
	dm := p.expect(`POST /users/@me/channels {"recipient_id":"$member"}`, "ok").body["id"].(string)
	for _, x := range [][3]string{
		{`permissions {"where":"$channel","deny":2048}`, inChannel, forbidden},
		{`permissions {"where":"$channel","allow":"2048"}`, inChannel, "ok"},
		{`dms {"user":"$member","closed":true}`, strings.Replace(inChannel, "$channel", dm, 1), "403 50007"},
		{`channel {"id":"$thread","archived":true}`, "PUT /channels/$thread/thread-members/@me", "400 50083"},
		{`channel {"id":"$channel","slow_mode_seconds":600}`, inChannel, "ok"},
		{`react {"channel":"$channel","message":"$theirs","emoji":"x"}`, inChannel, "429 20016"},
		{`edit {"channel":"$channel","message":"$theirs","content":"new"}`, "GET /channels/$channel", "ok"},
		{`channel {"id":"$channel","delete":true}`, inChannel, "404 10003"},
	} {
		want(t, x[0], p.serve("/_sim", "POST /"+x[0]).status, http.StatusOK)
		p.expect(x[1], x[2])
	}
	mustHave(t, string(p.History(p.channel)[0]), `"content":"new"`)
	mustHave(t, string(p.History(p.channel)[0]), `"count":1`)
	want(t, "an unknown channel", p.serve("/_sim", `POST /permissions {"where":"5","deny":1}`).status, 400)
}

func TestRandomChangesLeaveTheBotItsRights(t *testing.T) {
	p := newPlace(t, sim.Options{})
	p.must(p.Mutate("role", 200))
	p.must(p.Mutate("member", 50))
	truth, _ := p.Truth(p.guild)
	for id, r := range truth.Members {
		roles := object(t, r)["roles"].([]any)
		want(t, "has the bot's role", slices.Contains(roles, any(p.botRole.String())), id == sim.BotID)
	}
	p.expect("PUT /guilds/$guild/bans/$member", "ok")
}
