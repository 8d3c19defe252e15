package payload

import (
	"reflect"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/snowflake/v2"
)

// filled completes an event with the fields that Discord leaves out of nested objects because the event itself has
// them: the guild of a member or a role, and the user of a message's member. disgo fills these in only in its client,
// after decoding.
func filled(event gateway.EventData) gateway.EventData {
	switch e := event.(type) {
	case gateway.EventMessageCreate:
		fillMessage(&e.Message)
	case gateway.EventMessageUpdate:
		fillMessage(&e.Message)
	case gateway.EventInteractionCreate:
		fillResolved(e.Interaction)
	case gateway.EventGuildCreate:
		fillGuild(&e.GatewayGuild)
	case gateway.EventGuildUpdate:
		fillGuild(&e.GatewayGuild)
	case gateway.EventGuildMembersChunk:
		setGuilds(e.Members, e.GuildID)
		setGuilds(e.Presences, e.GuildID)
	case gateway.EventGuildStickersUpdate:
		setGuilds(e.Stickers, e.GuildID)
	case gateway.EventGuildSoundboardSoundsUpdate:
		setGuilds(e.SoundboardSounds, e.GuildID)
	case gateway.EventSoundboardSounds:
		setGuilds(e.SoundboardSounds, e.GuildID)
	case gateway.EventThreadListSync:
		setGuilds(e.Threads, e.GuildID)
	case gateway.EventThreadMembersUpdate:
		for i := range e.AddedMembers {
			added := &e.AddedMembers[i]
			added.Member.GuildID = e.GuildID
			if added.Presence != nil {
				added.Presence.GuildID = e.GuildID
			}
		}
	case gateway.EventTypingStart:
		if e.Member != nil && e.GuildID != nil {
			e.Member.GuildID = *e.GuildID
			e.User = e.Member.User
		}
		return e
	case gateway.EventVoiceStateUpdate:
		e.Member.GuildID = e.GuildID
		return e
	}
	return event // e is a copy, but the cases that get here have changed the event through a pointer or a slice
}

func fillMessage(m *dgo.Message) {
	if m.Member != nil {
		m.Member.User = m.Author
	}
	if m.ReferencedMessage != nil && m.ReferencedMessage.GuildID == nil && m.GuildID != nil {
		m.ReferencedMessage.GuildID = new(*m.GuildID)
	}
}

// fillResolved gives the members and roles that a user has chosen their guild, and the members their users.
func fillResolved(i dgo.Interaction) {
	var data any
	switch x := i.(type) {
	case dgo.ApplicationCommandInteraction:
		data = x.Data
	case dgo.ComponentInteraction:
		data = x.Data
	case dgo.ModalSubmitInteraction:
		data = x.Data
	}
	if data == nil || i.GuildID() == nil {
		return
	}
	resolved := resolvedOf(data)
	for id, m := range resolved.Members {
		m.GuildID = *i.GuildID()
		if user, ok := resolved.Users[id]; ok { // disgo does that only for commands and modals
			m.User = user
		}
		resolved.Members[id] = m
	}
	for id, r := range resolved.Roles {
		r.GuildID = *i.GuildID()
		resolved.Roles[id] = r
	}
}

// resolvedOf returns the maps of an interaction's data, not copies of them.
func resolvedOf(data any) dgo.ResolvedData {
	switch d := data.(type) {
	case dgo.SlashCommandInteractionData:
		return d.Resolved
	case dgo.UserCommandInteractionData:
		return dgo.ResolvedData{Users: d.Resolved.Users, Members: d.Resolved.Members}
	case dgo.UserSelectMenuInteractionData:
		return dgo.ResolvedData{Users: d.Resolved.Users, Members: d.Resolved.Members}
	case dgo.RoleSelectMenuInteractionData:
		return dgo.ResolvedData{Roles: d.Resolved.Roles}
	case dgo.MentionableSelectMenuInteractionData:
		return dgo.ResolvedData{Users: d.Resolved.Users, Members: d.Resolved.Members, Roles: d.Resolved.Roles}
	case dgo.ModalSubmitInteractionData:
		return d.Resolved
	}
	return dgo.ResolvedData{}
}

func fillGuild(g *dgo.GatewayGuild) {
	fillRestGuild(&g.RestGuild)
	setGuilds(g.Channels, g.ID)
	setGuilds(g.Threads, g.ID)
	setGuilds(g.Members, g.ID)
	setGuilds(g.VoiceStates, g.ID)
	setGuilds(g.Presences, g.ID)
	setGuilds(g.StageInstances, g.ID)
	setGuilds(g.GuildScheduledEvents, g.ID)
	setGuilds(g.SoundboardSounds, g.ID)
}

func fillRestGuild(g *dgo.RestGuild) {
	setGuilds(g.Roles, g.ID)
	setGuilds(g.Emojis, g.ID)
	setGuilds(g.Stickers, g.ID)
}

func setGuilds[T any](objects []T, guild snowflake.ID) {
	for i := range objects {
		setGuild(&objects[i], guild)
	}
}

// setGuild sets the guild id of an object. object is a pointer to one of disgo's types; other values stay unchanged.
func setGuild(object any, guild snowflake.ID) {
	if guild == 0 {
		return
	}
	switch o := object.(type) {
	case *dgo.GuildChannel:
		*o = dgo.ApplyGuildIDToChannel(*o, guild)
	case dgo.GuildChannel: // a pointer to one kind of channel, whose guild only that function can set
		channel := reflect.ValueOf(o).Elem()
		if value, ok := reflect.TypeAssert[dgo.GuildChannel](channel); ok {
			channel.Set(reflect.ValueOf(dgo.ApplyGuildIDToChannel(value, guild)))
		}
	case *dgo.Role:
		o.GuildID = guild
	case *dgo.Member:
		o.GuildID = guild
	case *dgo.VoiceState:
		o.GuildID = guild
	case *dgo.Emoji:
		o.GuildID = guild
	case *dgo.Sticker:
		o.GuildID = new(guild)
	case *dgo.Presence:
		o.GuildID = guild
	case *dgo.StageInstance:
		o.GuildID = guild
	case *dgo.GuildScheduledEvent:
		o.GuildID = guild
	case *dgo.SoundboardSound:
		o.GuildID = new(guild)
	}
}
