package payload

import (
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
	case gateway.EventThreadMembersUpdate:
		for i := range e.AddedMembers {
			e.AddedMembers[i].Member.GuildID = e.GuildID
		}
	case gateway.EventTypingStart:
		if e.Member != nil && e.GuildID != nil {
			e.Member.GuildID = *e.GuildID
		}
	case gateway.EventVoiceStateUpdate:
		e.Member.GuildID = e.GuildID
		return e // e is a copy; the other cases change the event through a pointer or a slice
	}
	return event
}

func fillMessage(m *dgo.Message) {
	if m.Member != nil {
		m.Member.User = m.Author
	}
}

// fillResolved gives the members that a user has chosen in an interaction their guild.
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
	members := resolvedMembers(data)
	for id, m := range members {
		m.GuildID = *i.GuildID()
		members[id] = m
	}
}

func resolvedMembers(data any) map[snowflake.ID]dgo.ResolvedMember {
	switch d := data.(type) {
	case dgo.SlashCommandInteractionData:
		return d.Resolved.Members
	case dgo.UserCommandInteractionData:
		return d.Resolved.Members
	case dgo.UserSelectMenuInteractionData:
		return d.Resolved.Members
	case dgo.MentionableSelectMenuInteractionData:
		return d.Resolved.Members
	case dgo.ModalSubmitInteractionData:
		return d.Resolved.Members
	}
	return nil
}

func fillGuild(g *dgo.GatewayGuild) {
	setGuilds(g.Channels, g.ID)
	setGuilds(g.Threads, g.ID)
	setGuilds(g.Roles, g.ID)
	setGuilds(g.Members, g.ID)
	setGuilds(g.VoiceStates, g.ID)
	setGuilds(g.Emojis, g.ID)
	setGuilds(g.Stickers, g.ID)
	setGuilds(g.Presences, g.ID)
}

func setGuilds[T any](objects []T, guild snowflake.ID) {
	for i := range objects {
		SetGuild(&objects[i], guild)
	}
}

// SetGuild sets the guild id of an object. object is a pointer to one of disgo's types; other values stay unchanged.
func SetGuild(object any, guild snowflake.ID) {
	if guild == 0 {
		return
	}
	switch o := object.(type) {
	case *dgo.GuildChannel:
		*o = dgo.ApplyGuildIDToChannel(*o, guild)
	case *dgo.GuildThread:
		*o = dgo.ApplyGuildIDToThread(*o, guild)
	case *dgo.Role:
		o.GuildID = guild
	case *dgo.Member:
		o.GuildID = guild
	case *dgo.VoiceState:
		o.GuildID = guild
	case *dgo.Emoji:
		o.GuildID = guild
	case *dgo.Sticker:
		o.GuildID = &guild
	case *dgo.Presence:
		o.GuildID = guild
	}
}
