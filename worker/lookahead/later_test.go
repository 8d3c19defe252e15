package lookahead

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

const (
	botID   = 7
	guildID = 1
)

// event reads "TYPE FIELDS", with single quotes for double ones.
func event(pos int, text string) *fsm.Entry {
	name, fields, _ := strings.Cut(strings.ReplaceAll(text, "'", `"`), " ")
	return &fsm.Entry{Pos: uint64(pos), Type: name, Guild: guildID, Raw: []byte("{" + fields + "}")}
}

// guildWith returns a cache in which the bot's role has some permissions, and more in channel 3 and its thread 4.
func guildWith(permissions, inChannel int64) *cache.Cache {
	c := cache.New(cache.DefaultPolicies())
	for _, text := range []string{
		"READY 'user':{'id':'7'}",
		fmt.Sprintf("GUILD_CREATE 'id':'1','members':[{'user':{'id':'7'},'roles':['2']}],"+
			"'roles':[{'id':'1','permissions':'2048'},{'id':'2','permissions':'%d'},{'id':'9','permissions':'8'}],"+
			"'channels':[{'id':'3','type':0,"+
			"'permission_overwrites':[{'id':'2','allow':'%d'},{'id':'9','allow':'8'}]}],"+
			"'threads':[{'id':'4','type':11,'parent_id':'3','thread_metadata':{}}]", permissions, inChannel),
	} {
		e := event(0, text)
		c.Apply(0, 1, e.Type, e.Raw)
	}
	return c
}

func reasonFor(guilds *cache.Cache, texts ...string) Reason {
	l := Later{ReplacesUpTo: 3}
	for i, text := range texts {
		l.Add(event(i+1, text), botID)
	}
	return l.Supersedes(event(1, texts[0]), guilds)
}

const (
	says     = "MESSAGE_CREATE 'id':'10','channel_id':'3','author':{'id':'5'}"
	saysMore = "MESSAGE_CREATE 'id':'11','channel_id':'6','author':{'id':'5'}"
)

func TestWhatSupersedesAnEvent(t *testing.T) {
	const (
		edits    = "MESSAGE_UPDATE 'id':'10'"
		deletes  = "MESSAGE_DELETE 'id':'10'"
		joins    = "GUILD_MEMBER_ADD 'user':{'id':'5'}"
		changes  = "GUILD_MEMBER_UPDATE 'user':{'id':'5'}"
		leaves   = "GUILD_MEMBER_REMOVE 'user':{'id':'5'}"
		voice    = "VOICE_STATE_UPDATE 'user_id':'5','channel_id':"
		reaction = " 'message_id':'10','user_id':'5','emoji':{'name':'a'}"
		reacts   = "MESSAGE_REACTION_ADD" + reaction
		unreacts = "MESSAGE_REACTION_REMOVE" + reaction
		clicks   = "INTERACTION_CREATE 'channel_id':'3','member':{'user':{'id':'5'}},'message':{'id':'10'}"
		vote     = " 'message_id':'10','user_id':'5','answer_id':"
	)
	for want, cases := range map[Reason][][]string{
		Undone: {
			{says, deletes}, {says + ",'content':'!help'", "MESSAGE_DELETE_BULK 'ids':['9','10']"},
			{says, "CHANNEL_DELETE 'id':'3'"}, {says, "THREAD_DELETE 'id':'3'"}, {says, leaves},
			{says, "GUILD_DELETE 'id':'1'"}, {"GUILD_CREATE 'id':'1'", "GUILD_DELETE 'id':'1'"},
			{edits, deletes}, {joins, leaves}, {joins, leaves, joins}, {changes, leaves},
			{voice + "'3'", voice + "'4'"}, {voice + "'3'", voice + "null", voice + "'3'"},
			{reacts, unreacts}, {reacts, deletes}, {unreacts, deletes},
			{reacts, "MESSAGE_REACTION_REMOVE_ALL 'message_id':'10'"},
			{reacts, "MESSAGE_REACTION_REMOVE_EMOJI" + reaction},
			{"MESSAGE_POLL_VOTE_ADD" + vote + "1", "MESSAGE_POLL_VOTE_REMOVE" + vote + "1"},
			{clicks, deletes}, {clicks, "CHANNEL_DELETE 'id':'3'"},
			{"THREAD_CREATE 'id':'4','parent_id':'3'", "CHANNEL_DELETE 'id':'3'"},
			{"GUILD_ROLE_CREATE 'role':{'id':'2'}", "GUILD_ROLE_DELETE 'role_id':'2'"},
			{"GUILD_BAN_ADD 'user':{'id':'5'}", "GUILD_BAN_REMOVE 'user':{'id':'5'}"},
			{"INVITE_CREATE 'code':'a'", "INVITE_DELETE 'code':'a'"},
		},
		Replaced: {
			{edits, edits}, {changes, changes}, {leaves, joins}, {unreacts, reacts}, {voice + "null", voice + "'3'"},
			{"TYPING_START 'user_id':'5'", says}, {"GUILD_DELETE 'id':'1'", "GUILD_CREATE 'id':'1'"},
		},
		NewerChat: {{says, saysMore}, {says + ",'type':19,'referenced_message':{'author':{'id':'6'}}", saysMore}},
		"": {
			{says, edits}, {says, "MESSAGE_DELETE 'id':'11'"}, {says, "GUILD_DELETE 'id':'1','unavailable':true"},
			{says, "MESSAGE_CREATE 'id':'11','author':{'id':'6'}"}, {says, saysMore + ",'content':'!help'"},
			{says + ",'content':'?help'", saysMore}, {says + ",'mentions':[{'id':'7'}]", saysMore},
			{says + ",'referenced_message':{'author':{'id':'7'}}", saysMore},
			{says + ",'webhook_id':'5'", saysMore}, {says + ",'type':8", saysMore},
			{joins, changes}, {joins, joins}, {leaves, leaves}, {"GUILD_BAN_ADD 'user':{'id':'5'}", leaves},
			{voice + "'3'", voice + "'3','self_mute':true"}, {clicks, clicks}, {clicks + ",'type':5", deletes},
			{changes, says, says, changes}, // the last one comes after the bot's return
			{reacts, strings.Replace(unreacts, "'a'", "'b'", 1)}, {reacts, strings.Replace(unreacts, "'5'", "'6'", 1)},
			{"MESSAGE_POLL_VOTE_ADD" + vote + "1", "MESSAGE_POLL_VOTE_REMOVE" + vote + "2"},
			{"INVITE_CREATE 'code':'a'", "INVITE_DELETE 'code':'b'"},
			{"ENTITLEMENT_CREATE 'id':'9'", "ENTITLEMENT_DELETE 'id':'9'", "GUILD_DELETE 'id':'1'"},
		},
	} {
		for _, texts := range cases {
			if got := reasonFor(guildWith(manageMessages, 0), texts...); got != want {
				t.Errorf("%q: %q, want %q", texts, got, want)
			}
		}
	}
}

func TestChatIsSupersededOnlyWhereTheBotMayPunish(t *testing.T) {
	const manageChannels = 1 << 4
	for _, tt := range []struct {
		guilds  *cache.Cache
		channel string
		want    Reason
	}{
		{guildWith(manageChannels, manageChannels), "'3'", ""},
		{guildWith(administrator, 0), "'3'", NewerChat},
		{guildWith(moderateMembers, 0), "'3'", NewerChat},
		{guildWith(0, manageMessages), "'3'", NewerChat},
		{guildWith(0, manageMessages), "'4'", NewerChat},
		{guildWith(0, manageMessages), "'6'", ""},
	} {
		first := strings.Replace(says, "'3'", tt.channel, 1)
		if got := reasonFor(tt.guilds, first, saysMore); got != tt.want {
			t.Errorf("in channel %s: %q, want %q", tt.channel, got, tt.want)
		}
	}
}

// A new type of event needs a decision: a row in eventTypes, or a place here.
func TestEachTypeOfEventIsDecided(t *testing.T) {
	const neverSuperseded = "CHANNEL_INFO ENTITLEMENT_CREATE ENTITLEMENT_DELETE ENTITLEMENT_UPDATE " +
		"GUILD_MEMBERS_CHUNK RATE_LIMITED READY RESUMED SOUNDBOARD_SOUNDS SUBSCRIPTION_CREATE SUBSCRIPTION_DELETE " +
		"SUBSCRIPTION_UPDATE USER_UPDATE VOICE_SERVER_UPDATE"
	hasRow := func(name string) bool { return eventTypes[name].kind != 0 }
	others := slices.DeleteFunc(slices.Sorted(slices.Values(discord.AllEvents())), hasRow)
	if got := strings.Join(others, " "); got != neverSuperseded {
		t.Errorf("these types have no row: %s", got)
	}
}
