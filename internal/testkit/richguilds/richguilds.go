// Package richguilds has guilds with one object of each kind, and events that change them. They are made up, and are no
// recording. Their shapes follow Discord's documentation (discord/discord-api-docs), its OpenAPI file
// (discord/discord-api-spec), the samples of Discord4J/discord-json and Remora/Remora.Discord, and a session that
// manelsen/Accord.jl has recorded.
//
// Each function returns data that the caller owns.
package richguilds

import (
	"bytes"
	"embed"
	"encoding/json"
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
)

//go:embed testdata
var files embed.FS

// Self is the id of the bot's user.
const Self = "1480898012778594305"

// Present returns the time at which the events happen. Their ids have that time.
func Present() time.Time { return time.Date(2027, time.January, 4, 12, 0, 0, 0, time.UTC) }

// Event is a dispatch event.
type Event struct {
	Type string          `json:"t"`
	Data json.RawMessage `json:"d"`
	Note string          `json:"note"` // what happens; often empty
}

// Ready returns the d of the READY that names the guilds of Before.
func Ready() []byte {
	var compact bytes.Buffer
	must(json.Compact(&compact, read("ready.json")))
	return compact.Bytes()
}

// Before returns the guilds as Discord holds them at first, with all members and presences. A session gets less: see
// AsSent.
func Before() [][]byte { return lines("guilds_before.jsonl") }

// After returns the guilds as Discord holds them after Events.
func After() [][]byte { return lines("guilds_after.jsonl") }

// Events returns the events that lead from Before to After, for a session with all intents.
func Events() []Event { return events("events.jsonl") }

// Later returns events that may follow Events.
func Later() []Event { return events("events_later.jsonl") }

// Reaches reports whether a session with these intents gets the event.
func (e Event) Reaches(intents discord.Intents) bool {
	var d struct {
		Guild   string `json:"guild_id"`
		User    struct{ ID string }
		Added   []person `json:"added_members"`
		Removed []string `json:"removed_member_ids"`
	}
	must(json.Unmarshal(e.Data, &d))
	// Events about the bot's own memberships come without the members intent.
	switch e.Type {
	case discord.EventGuildMemberUpdate:
		return intents.Has(discord.IntentGuildMembers) || d.User.ID == Self
	case discord.EventThreadMembersUpdate:
		isAdded := slices.ContainsFunc(d.Added, func(p person) bool { return p.UserID == Self })
		return intents.Has(discord.IntentGuildMembers) || isAdded || slices.Contains(d.Removed, Self)
	case discord.EventGuildCreate, discord.EventGuildUpdate, discord.EventGuildDelete:
		return intents.Has(discord.IntentGuilds)
	}
	return intents.Brings(e.Type, d.Guild != "")
}

// person is a member, a presence, a voice state or a thread's member.
type person struct {
	UserID string `json:"user_id"`
	User   struct{ ID string }
}

// AsSent returns the event by which Discord tells a session of a guild. threshold is the session's large_threshold.
func AsSent(guild []byte, intents discord.Intents, threshold int) Event {
	var fields map[string]json.RawMessage
	must(json.Unmarshal(guild, &fields))
	if string(fields["unavailable"]) == "true" {
		return Event{Type: discord.EventGuildDelete, Data: guild}
	}
	var g struct {
		MemberCount int `json:"member_count"`
		Members     []json.RawMessage
		Presences   []person
		VoiceStates []person `json:"voice_states"`
	}
	must(json.Unmarshal(guild, &g))
	isLarge := g.MemberCount > threshold
	hasPresences := intents.Has(discord.IntentGuildPresences)
	if !hasPresences {
		g.Presences = nil
		fields["presences"] = json.RawMessage("[]")
	}
	if isLarge || !hasPresences {
		listed := map[string]bool{Self: true}
		for _, p := range slices.Concat(g.Presences, g.VoiceStates) {
			listed[p.UserID+p.User.ID] = true
		}
		fields["members"] = marshal(slices.DeleteFunc(g.Members, func(member json.RawMessage) bool {
			var p person
			must(json.Unmarshal(member, &p))
			return !listed[p.User.ID]
		}))
	}
	fields["large"] = marshal(isLarge)
	return Event{Type: discord.EventGuildCreate, Data: marshal(fields)}
}

func events(name string) (all []Event) {
	for _, line := range lines(name) {
		var e Event
		must(json.Unmarshal(line, &e))
		all = append(all, e)
	}
	return all
}

func lines(name string) [][]byte { return bytes.Split(bytes.TrimSpace(read(name)), []byte("\n")) }

func read(name string) []byte {
	data, err := files.ReadFile("testdata/" + name)
	must(err)
	return data
}

func marshal(v any) []byte {
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false) // Discord doesn't escape it either
	must(encoder.Encode(v))
	return bytes.TrimSpace(out.Bytes())
}

// must panics at an error, which only a mistake in a test or in the embedded files can cause.
func must(err error) {
	if err != nil {
		panic(err)
	}
}
