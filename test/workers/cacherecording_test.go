//go:build workers && linux

package workers

import (
	"bytes"
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/testkit/richguilds"
)

// recordingVariable names the folder test/integration/fixtures of github.com/manelsen/Accord.jl, which has a session
// that was recorded at discord.com.
const recordingVariable = "BOTNODE_RECORDING"

// placeholder matches what the recording has for the hash of an image. It has another one at each mention of the image.
var placeholder = regexp.MustCompile(`"0{28}[0-9a-f]{4}"`)

// recordedData reads the recording, which has neither all members nor the guilds as they are after its events. Both are
// made from the events.
func recordedData(t *testing.T) (data guildData) {
	dir := os.Getenv(recordingVariable)
	if dir == "" {
		t.Skipf("it needs the fixtures of github.com/manelsen/Accord.jl: set %s", recordingVariable)
	}
	payloads := readRecording(t, dir)
	self := []byte(textAt(payloads[0], "d", "user", "id"))
	// A second session of the recording has other ids for the first one's guild and channel.
	const guild, channel, otherGuild, otherChannel = "900000000000000008", "900000000000000009",
		"900000000000000009", "900000000000000004"
	asInFirstSession := strings.NewReplacer(otherGuild, guild, otherChannel, channel)
	for _, payload := range payloads {
		e := richguilds.Event{Type: textAt(payload, "t")}
		e.Data = bytes.ReplaceAll(withFields(fieldsOf(payload)["d"], nil), self, []byte(richguilds.Self))
		e.Data = placeholder.ReplaceAll(e.Data, []byte(`"`+strings.Repeat("a", 32)+`"`))
		if textAt(e.Data, "guild_id") == otherGuild {
			e.Data = []byte(asInFirstSession.Replace(string(e.Data)))
		}
		switch e.Type {
		case discord.EventReady:
			data.ready = e.Data
		case discord.EventGuildCreate:
			data.before = append(data.before, e.Data)
		default:
			data.events = append(data.events, e)
		}
	}
	for i, guild := range data.before {
		after := guild
		for _, e := range data.events {
			if textAt(e.Data, "guild_id") == textAt(guild, "id") {
				guild = withMemberOf(e, guild, false)
				after = withEvent(e, withMemberOf(e, after, true))
			}
		}
		data.before[i] = guild
		data.after = append(data.after, after)
	}
	return data
}

// withMemberOf returns a guild with the member that an event has, if any. One that it has already may be updated.
func withMemberOf(e richguilds.Event, guild []byte, updates bool) []byte {
	fields := fieldsOf(e.Data)
	member := []byte(fields["member"])
	if e.Type == discord.EventGuildMemberUpdate {
		member = e.Data
	}
	if member != nil && fields["author"] != nil {
		member = withFields(member, map[string]any{"user": fields["author"]})
	}
	// Make it a guild's member, which has these fields, and not an interaction's permissions.
	member = jsonscan.Merge(nil, []byte(`{"deaf":false,"mute":false}`), member, func(name []byte) bool {
		return string(name) == "permissions"
	})
	members := listAt(guild, "members")
	user := textAt(member, "user", "id")
	i := slices.IndexFunc(members, func(m json.RawMessage) bool { return textAt(m, "user", "id") == user })
	switch {
	case user == "":
	case i < 0:
		members = append(members, member)
	case updates:
		members[i] = jsonscan.Merge(nil, members[i], member, nil)
	}
	users := map[string]bool{} // Discord has listed a member in voice twice
	for _, m := range members {
		users[textAt(m, "user", "id")] = true
	}
	return withFields(guild, map[string]any{"members": members, "member_count": len(users)})
}

// withEvent returns a guild with a new thread, or a channel's new last message.
func withEvent(e richguilds.Event, guild []byte) []byte {
	channels, threads := listAt(guild, "channels"), listAt(guild, "threads")
	if e.Type == discord.EventThreadCreate {
		threads = append(threads, e.Data)
	}
	for i, channel := range channels {
		if e.Type == discord.EventMessageCreate && textAt(channel, "id") == textAt(e.Data, "channel_id") {
			channels[i] = withFields(channel, map[string]any{"last_message_id": textAt(e.Data, "id")})
		}
	}
	return withFields(guild, map[string]any{"channels": channels, "threads": threads})
}

// readRecording returns the payloads of the events, by their sequence numbers.
func readRecording(t *testing.T, dir string) (payloads []json.RawMessage) {
	files, _ := filepath.Glob(filepath.Join(dir, "gateway_*.json"))
	if len(files) == 0 {
		t.Fatalf("%s=%s has no gateway_*.json", recordingVariable, dir)
	}
	for _, file := range files {
		var list []json.RawMessage
		content, err := os.ReadFile(file)
		if err := cmp.Or(err, json.Unmarshal(content, &list)); err != nil {
			t.Fatal(err)
		}
		payloads = append(payloads, list...)
	}
	seq := func(payload json.RawMessage) int {
		n, _ := strconv.Atoi(textAt(payload, "s"))
		return n
	}
	payloads = slices.DeleteFunc(payloads, func(p json.RawMessage) bool { return textAt(p, "op") != "0" })
	slices.SortStableFunc(payloads, func(a, b json.RawMessage) int { return seq(a) - seq(b) })
	return payloads
}
