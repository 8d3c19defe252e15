//go:build workers && linux

package workers

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/testkit/richguilds"
)

// guildData is what a scriptedDiscord serves.
type guildData struct {
	ready         []byte
	before, after [][]byte
	// events lead from before to after, and later follow them.
	events, later []richguilds.Event
	// moderator is "GUILD/USER" for a member who writes, and then loses a role. It may be empty.
	moderator string
}

func richData(*testing.T) guildData {
	data := guildData{
		ready: richguilds.Ready(), before: richguilds.Before(), after: richguilds.After(),
		events: richguilds.Events(), later: richguilds.Later(),
	}
	data.addModerator()
	return data
}

// addModerator gives a member a role at first. He writes, and loses it. No other event is about him.
func (data *guildData) addModerator() {
	const guildIndex, memberIndex = 2, 40
	guild := data.before[guildIndex]
	id := textAt(guild, "id")
	members := listAt(guild, "members")
	member := members[memberIndex]
	role := textAt(listAt(guild, "roles")[1], "id")
	members[memberIndex] = withFields(member, map[string]any{"roles": []string{role}})
	data.before[guildIndex] = withFields(guild, map[string]any{"members": members})
	data.moderator = id + "/" + textAt(member, "user", "id")

	written := withFields(data.events[0].Data, map[string]any{
		"id": idAt(richguilds.Present()), "guild_id": id, "channel_id": textAt(listAt(guild, "channels")[0], "id"),
		"author": fieldsOf(member)["user"], "member": members[memberIndex], "mentions": []any{},
	})
	data.events = slices.Insert(data.events, 0,
		richguilds.Event{Type: discord.EventMessageCreate, Data: written},
		richguilds.Event{Type: discord.EventGuildMemberUpdate, Data: withFields(member, map[string]any{"guild_id": id})})
}

const discordEpoch = 1420070400000

func idAt(t time.Time) string { return fmt.Sprint((t.UnixMilli() - discordEpoch) << 22) }

var quotedID = regexp.MustCompile(`"\d{19}"`)

// moveToNow makes the events happen now, by their ids. The node would take old ones for a backlog.
func (data *guildData) moveToNow() {
	present, _ := strconv.ParseInt(idAt(richguilds.Present()), 10, 64)
	now, _ := strconv.ParseInt(idAt(time.Now()), 10, 64)
	move := func(object []byte) []byte {
		return quotedID.ReplaceAllFunc(object, func(quoted []byte) []byte {
			id, err := strconv.ParseInt(string(quoted[1:len(quoted)-1]), 10, 64)
			if err != nil || id < present {
				return quoted
			}
			return fmt.Appendf(nil, `"%d"`, id-present+now)
		})
	}
	for i, guild := range data.after {
		data.after[i] = move(guild)
	}
	for _, events := range [][]richguilds.Event{data.events, data.later} {
		for i, e := range events {
			events[i].Data = move(e.Data)
			if e.Type == discord.EventInteractionCreate {
				events[i].Data = withFields(events[i].Data, map[string]any{
					"id": fmt.Sprint(now + int64(i)), "token": fmt.Sprint("scripted", i),
					"application_id": richguilds.Self,
				})
			}
		}
	}
}

// writtenNow gives the new messages ids of this moment. With older ones they would be from the bot's last absence.
func writtenNow(events []richguilds.Event) []richguilds.Event {
	events = slices.Clone(events)
	for i := range events {
		if events[i].Type != discord.EventMessageCreate {
			continue
		}
		old := textAt(events[i].Data, "id")
		id := idAt(time.Now().Add(time.Duration(i) * time.Millisecond))
		for j := range events {
			events[j].Data = []byte(strings.ReplaceAll(string(events[j].Data), old, id))
		}
	}
	return events
}

// dumpCommand returns the command /dump, in a direct message, where it changes no guild in a cache.
func dumpCommand(token string) richguilds.Event {
	const user = `{"id":"1000000000000000001","username":"tester","global_name":null,"discriminator":"0","avatar":null}`
	return richguilds.Event{Type: discord.EventInteractionCreate, Data: withFields([]byte(`{
		"type":2,"version":1,"data":{"id":"1000000000000000003","name":"dump","type":1},"user":`+user+`,
		"channel_id":"1000000000000000002","locale":"en-US","app_permissions":"0","context":1,"entitlements":[],
		"channel":{"id":"1000000000000000002","type":1,"flags":0,"last_message_id":null,"recipients":[`+user+`]},
		"authorizing_integration_owners":{"0":"0"},"attachment_size_limit":10485760}`),
		map[string]any{"id": idAt(time.Now()), "token": token, "application_id": richguilds.Self})}
}
