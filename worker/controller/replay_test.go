package controller

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// presentGuilds has the guild 1 with the channel 2 and the member 3. The guild 5, with the channel 6, is unavailable.
func presentGuilds() *cache.Cache {
	guilds := cache.New(cache.DefaultPolicies())
	guilds.Apply(0, 1, discord.EventGuildCreate, []byte(`{"id":"1","member_count":9,"channels":[{"id":"2","type":0}],
		"members":[{"user":{"id":"3","username":"new"},"roles":[]}]}`))
	guilds.Apply(0, 1, discord.EventGuildCreate, []byte(`{"id":"5","channels":[{"id":"6","type":0}]}`))
	guilds.Apply(0, 1, discord.EventGuildDelete, []byte(`{"id":"5","unavailable":true}`))
	return guilds
}

func TestReplayHasOnlyPresentObjects(t *testing.T) {
	objects := strings.NewReplacer(
		"OLD_USER", `{"id":"3","username":"old"}`, "NEW_USER", `{"id":"3","username":"new"}`,
		"OLD_MEMBER", `{"roles":["7"]}`, "NEW_MEMBER", `{"roles":[],"user":{"id":"3","username":"new"}}`,
		"BANNED", `{"id":"4","username":"banned"}`,
	)
	for name, tc := range map[string]struct {
		followsMembers bool
		event, want    string
	}{
		"an author": {true, `{"author":OLD_USER,"member":OLD_MEMBER}`, `{"author":NEW_USER,"member":NEW_MEMBER}`},
		"without the members intent": {false,
			`{"author":OLD_USER,"member":OLD_MEMBER}`, `{"author":NEW_USER,"botnode_member":OLD_MEMBER}`},
		"a banned author": {true,
			`{"author":BANNED,"member":OLD_MEMBER}`, `{"author":BANNED,"botnode_member":OLD_MEMBER}`},
		"a reaction": {true, `{"user_id":"3","member":OLD_MEMBER}`, `{"user_id":"3","member":NEW_MEMBER}`},
		"a reaction without the members intent": {false,
			`{"user_id":"3","member":{"user":OLD_USER}}`, `{"user_id":"3","botnode_member":{"user":NEW_USER}}`},
		"mentions in a forward": {true,
			`{"message_snapshots":[{"message":{"mentions":[OLD_USER,{"id":"4","member":{}}]}}]}`,
			`{"message_snapshots":[{"message":{"mentions":[NEW_USER,{"id":"4","botnode_member":{}}]}}]}`},
		"a reply to a command's answer": {true,
			`{"referenced_message":{"interaction":{"id":"8","user":OLD_USER,"member":OLD_MEMBER},"thread":{"id":"9"}}}`,
			`{"referenced_message":{"interaction":{"id":"8","user":NEW_USER,"member":NEW_MEMBER}}}`},
		"a field that is new": {true, `{"new":[{"target":OLD_USER}]}`, `{"new":[{"target":NEW_USER}]}`},
		"a menu's defaults":   {true, `{"content":"","resolved":{"roles":{"7":{}}}}`, `{"content":""}`},
	} {
		r := replay{guilds: presentGuilds(), guild: 1, followsMembers: tc.followsMembers}
		event := r.rewrite([]byte(objects.Replace(tc.event)))
		var got, want any
		_ = json.Unmarshal(event, &got)
		if err := json.Unmarshal([]byte(objects.Replace(tc.want)), &want); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %s (%v)", name, event, err)
		}
	}
}

func TestHistoryHasPresentChannelsAndTheMessagesThatOthersReferTo(t *testing.T) {
	event := func(kind string, guild discord.Snowflake, channel, id int, more string) *fsm.Entry {
		raw := fmt.Appendf(nil, `{"id":"%d","channel_id":"%d"%s}`, id, channel, more)
		return &fsm.Entry{Type: kind, Guild: guild, Raw: raw}
	}
	var got []uint64
	for _, e := range chooseHistory([]*fsm.Entry{
		event(discord.EventMessageCreate, 1, 2, 20, `,"message_reference":{"message_id":"10"}`),
		event(discord.EventMessageCreate, 1, 9, 21, ""), // in a deleted channel
		event(discord.EventMessageCreate, 5, 6, 22, ""), // in an unavailable guild
		event(discord.EventMessageCreate, 0, 8, 23, ""), // a direct message
		event(discord.EventMessageDelete, 1, 2, 10, ""),
		event(discord.EventMessageDelete, 1, 2, 11, ""),
	}, presentGuilds(), 0) {
		got = append(got, jsonscan.ID(jsonscan.Get(e.Raw, "id")))
	}
	if want := []uint64{20, 23, 10}; !slices.Equal(got, want) {
		t.Errorf("the history has the messages %v, want %v", got, want)
	}
}
