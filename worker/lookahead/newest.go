package lookahead

import (
	"cmp"
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// Newest has the newest change of each object, of those that a library has got before an older event. Its zero value is
// empty.
type Newest struct {
	byGuild map[discord.Snowflake]map[object]*fsm.Entry
}

// Note takes an event that overtakes older ones.
func (n *Newest) Note(e *fsm.Entry) {
	s, isKnown := subjectOf(e)
	if !isKnown {
		return
	}
	if n.byGuild == nil {
		n.byGuild = map[discord.Snowflake]map[object]*fsm.Entry{}
	}
	if n.byGuild[e.Guild] == nil {
		n.byGuild[e.Guild] = map[object]*fsm.Entry{}
	}
	n.byGuild[e.Guild][s.object] = e
}

// HasUndone reports whether an older event is an interaction whose guild, channel or member is gone. Its user no longer
// waits, and libraries would put those objects back into their caches.
func (n *Newest) HasUndone(older *fsm.Entry) bool {
	changes := n.byGuild[older.Guild]
	if len(changes) == 0 || older.Type != discord.EventInteractionCreate {
		return false
	}
	needed := []object{
		{guild, older.Guild, older.Guild},
		{channel, older.Guild, idAt(older.Raw, "channel_id")},
		{member, older.Guild, idAt(older.Raw, "member.user.id")},
	}
	return slices.ContainsFunc(needed, func(o object) bool {
		change := changes[o]
		return change != nil && change.Pos > older.Pos && eventTypes[change.Type].effect == removes
	})
}

// Refresh returns an older event with the members, users, channels and roles inside it as the changes have left them.
// Libraries copy those into their caches, as they do with the member who has written a message.
func (n *Newest) Refresh(older *fsm.Entry) *fsm.Entry {
	if len(n.byGuild[older.Guild]) == 0 || older.Type == discord.EventGuildCreate {
		return older
	}
	refreshed := *older
	refreshed.Raw = refresher{older.Guild, older.Pos, n.byGuild[older.Guild]}.inside(older.Raw)
	return &refreshed
}

// refresher rewrites the JSON of one guild's event, which has the position after.
type refresher struct {
	guild  discord.Snowflake
	after  uint64
	newest map[object]*fsm.Entry
}

// inside refreshes the objects that are fields of another.
func (r refresher) inside(outer []byte) []byte {
	return jsonscan.Rewrite(outer, func(name string, value []byte) []byte {
		switch name {
		case "member": // the last of these ids is that of a mentioned user
			user := cmp.Or(idAt(value, "user.id"), idAt(outer, "author.id"), idAt(outer, "user_id"), idAt(outer, "id"))
			return r.member(user, value)
		case "author", "user":
			return r.user(value)
		case "channel", "thread":
			return r.channel(value)
		case "mentions", "added_members":
			return jsonscan.RewriteElements(value, r.user)
		case "data", "message", "referenced_message", "interaction", "interaction_metadata":
			return r.inside(value)
		case "resolved":
			return jsonscan.Rewrite(value, r.resolved)
		}
		return value
	})
}

// resolved refreshes one list of the objects that an interaction's options name.
func (r refresher) resolved(list string, byID []byte) []byte {
	return jsonscan.Rewrite(byID, func(key string, value []byte) []byte {
		id := idOf([]byte(key))
		switch list {
		case "members":
			return r.member(id, value)
		case "users":
			return r.user(value)
		case "channels":
			return r.channel(value)
		case "roles":
			return overlay(value, jsonscan.Get(r.latest(role, id), "role"))
		}
		return r.inside(value)
	})
}

func (r refresher) member(user discord.Snowflake, old []byte) []byte {
	return overlay(old, r.latest(member, user))
}

func (r refresher) user(old []byte) []byte {
	return r.inside(overlay(old, jsonscan.Get(r.latest(member, idAt(old, "id")), "user")))
}

func (r refresher) channel(old []byte) []byte {
	return overlay(old, r.latest(channel, idAt(old, "id")))
}

// latest returns the payload of an object's newest change, or nil.
func (r refresher) latest(k kind, id discord.Snowflake) []byte {
	if e := r.newest[object{kind: k, guild: r.guild, id: id}]; e != nil && e.Pos > r.after {
		return e.Raw
	}
	return nil
}

// overlay returns an object in which the fields that a newer version has too are replaced. It adds no field, so the
// object keeps the form that libraries expect in its place.
func overlay(old, newer []byte) []byte {
	if newer == nil {
		return old
	}
	return jsonscan.Rewrite(old, func(name string, value []byte) []byte {
		if now := jsonscan.Get(newer, name); now != nil {
			return now
		}
		return value
	})
}
