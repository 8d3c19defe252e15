package fsm

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord"
)

func person(id int, name string) string { return fmt.Sprintf(`{"id":"%d","username":%q}`, id, name) }

func TestEraseTakesWhatOthersHaveCaused(t *testing.T) {
	for _, rules := range []uint64{rulesErasure, RulesEraseNames} {
		b := newErasing(t)
		b.state.Rules = rules
		b.must(&Interests{Bot: testBot, Rev: 2, List: []Interest{
			{Type: "INVITE_CREATE"}, {Type: "GUILD_AUDIT_LOG_ENTRY_CREATE"}, {Type: "MESSAGE_CREATE"},
			{Type: "INTERACTION_CREATE"}, {Type: "GUILD_CREATE"},
		}})
		b.send("INVITE_CREATE", 40, `{"code":"ann-invites","inviter":{"id":"%d"}}`, ann)
		b.send("INVITE_CREATE", 40, `{"code":"ann-streams","target_user":{"id":"%d"}}`, ann)
		b.send("GUILD_AUDIT_LOG_ENTRY_CREATE", 40, `{"user_id":"%d","target_id":"%d","reason":"ann-banned"}`, bob, ann)
		b.send("GUILD_AUDIT_LOG_ENTRY_CREATE", 40, `{"user_id":"1","target_id":"%d","reason":"bob-banned"}`, bob)
		b.say(1, 40, bob, "bob-mentions", `,"mentions":[`+person(ann, "ann-mentioned")+`]`)
		b.send("INTERACTION_CREATE", 40, `{"data":{"name":"bob-picks","resolved":{"users":{"%d":%s},`+
			`"members":{"%[1]d":{"roles":[],"nick":"ann-picked-nick"}}}}}`, ann, person(ann, "ann-picked-name"))
		b.send("GUILD_CREATE", 80, `{"id":"80","members":[{"nick":"ann-nick","user":%s},{"user":%s}]}`,
			person(ann, "ann-listed"), person(bob, "bob-listed"))
		const own = `{"id":"%d","channel_id":"%d","author":{"id":"9","bot":true},"content":%q}`
		b.send("MESSAGE_CREATE", 0, own, b.id(2), 99, "ann-is-told")
		b.send("MESSAGE_CREATE", 0, own, b.id(3), 41, "guild-is-told")
		b.must(&Erase{N: 1, Subject: Subject{User: ann}})
		b.sweep()
		b.holds(rules < RulesEraseNames, strings.Fields("ann-invites ann-streams ann-banned ann-mentioned "+
			"ann-picked-nick ann-picked-name ann-nick ann-listed ann-is-told")...)
		b.holds(true, "bob-banned", "bob-mentions", "bob-picks", "bob-listed", "guild-is-told")
		if left := b.bot().Holdings().EventsOf(Subject{User: ann}); (left == 0) != (rules == RulesEraseNames) {
			t.Errorf("under rules %d, %d events are left", rules, left)
		}
		for e := range b.bot().RetainedFrom(0) {
			if !json.Valid(e.Raw) {
				t.Errorf("entry %d: %s", e.Pos, e.Raw)
			}
		}
	}
}

// A worker's checkpoints have the member, too.
func TestEraseTakesAMemberWhoMayHaveLeft(t *testing.T) {
	for intents, stays := range map[discord.Intents]bool{discord.IntentsDefault: false, discord.IntentsAll: true} {
		b := newErasing(t)
		b.bot().shards[shard0].Intents = uint64(intents)
		b.send("GUILD_CREATE", 40, `{"id":"40","members":[{"user":%s},{"user":%s}]}`,
			person(ann, "ann-name"), person(9, "own-name"))
		b.must(offer(1, joe), identify(1), raise(1, CopyReady))
		b.must(&Erase{N: 1, Subject: Subject{User: ann}}, &Erase{N: 2, Subject: Subject{User: 9}})
		b.sweep()
		b.holds(stays, "ann-name")
		b.holds(true, "own-name")
	}
}
