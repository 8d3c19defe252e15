package lookahead

import (
	"bytes"
	"strings"
	"testing"

	"github.com/botnode/botnode/fsm"
)

func TestParseWrite(t *testing.T) {
	for request, want := range map[string]*Write{
		"PATCH /guilds/1":                          {Guild: 1, editsGuild: true},
		"PATCH /guilds/1/roles/1":                  {Guild: 1, target: 1},
		"PATCH /guilds/1/members/5":                {Guild: 1, target: 5},
		"PATCH /guilds/1/members/@me":              {Guild: 1, targetsSelf: true},
		"PUT /guilds/1/members/5/roles/2":          {Guild: 1, target: 5},
		"PUT /guilds/1/bans/5":                     {Guild: 1, target: 5},
		"POST /guilds/1/roles":                     {Guild: 1},
		"DELETE /guilds/1/auto-moderation/rules/9": {Guild: 1, target: 9},
		"DELETE /channels/3":                       {target: 3},
		"PUT /channels/3/permissions/1":            {target: 3},
		"POST /channels/3/messages/10/threads":     {target: 3},
		"POST /stage-instances":                    {},

		"GET /guilds/1/members/5":                     nil,
		"POST /channels/3/messages":                   nil,
		"PUT /channels/3/messages/10/reactions/a/@me": nil,
		"POST /channels/3/typing":                     nil,
		"POST /users/@me/channels":                    nil,
		"PUT /applications/7/guilds/1/commands":       nil,
		"POST /interactions/9/token/callback":         nil,
	} {
		method, path, _ := strings.Cut(request, " ")
		got, isWrite := ParseWrite(method, "/api/v10"+path)
		if isWrite != (want != nil) || (isWrite && got != *want) {
			t.Errorf("%s: %+v, %t; want %+v", request, got, isWrite, want)
		}
	}
}

// event reads "TYPE FIELDS", with single quotes for double ones.
func event(pos int, text string) *fsm.Entry {
	name, fields, _ := strings.Cut(strings.ReplaceAll(text, "'", `"`), " ")
	return &fsm.Entry{Pos: uint64(pos), Type: name, Guild: 1, Raw: []byte("{" + fields + "}")}
}

func TestOlderEventsCarryTheChangesThatWereSentAhead(t *testing.T) {
	var ahead SentAhead
	ahead.Add(event(10, "GUILD_MEMBER_UPDATE 'user':{'id':'5','username':'between'},'nick':'between'"))
	ahead.Add(event(13, "GUILD_MEMBER_UPDATE 'user':{'id':'5','username':'new'},'nick':'new','guild_id':'1'"))
	ahead.Add(event(11, "CHANNEL_UPDATE 'id':'3','name':'new'"))
	ahead.Add(event(12, "GUILD_ROLE_UPDATE 'role':{'id':'2','name':'new'}"))
	ahead.Reach(10)
	texts := []string{
		"MESSAGE_CREATE 'author':{'id':'5','username':'old'},'member':{'nick':'old'},'referenced_message':null",
		"MESSAGE_CREATE 'author':{'id':'6'},'member':{'nick':'other'},'mentions':[{'id':'5','member':{'nick':'old'}}]",
		"MESSAGE_REACTION_ADD 'user_id':'5','member':{'nick':'old'}",
		"INTERACTION_CREATE 'member':{'user':{'id':'5','username':'old'}},'channel':{'id':'3','name':'old'}",
		"INTERACTION_CREATE 'data':{'resolved':{'members':{'5':{'nick':'old'}},'roles':{'2':{'name':'old'}}}}",
	}
	for _, text := range texts {
		want := event(1, strings.ReplaceAll(text, "old", "new"))
		if got := ahead.Refresh(event(1, text)); !bytes.Equal(got.Raw, want.Raw) {
			t.Errorf("%s, want %s", got.Raw, want.Raw)
		}
	}
	if newer := event(14, texts[0]); !ahead.Reach(13) || ahead.Refresh(newer) != newer {
		t.Error("an event after the changes is rewritten")
	}
}
