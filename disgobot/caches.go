package disgobot

import (
	"encoding/json"
	"iter"
	"slices"

	"github.com/disgoorg/disgo/cache"
	"github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
	kinds "github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/internal/author/payload"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// overlay sits on top of the caches while one event is handled. disgo's handlers read the old object from the cache,
// put the new one in, and call the listeners. But the replicated cache has already applied the event, so the overlay
// shows the old object until the handler puts the new one in.
type overlay struct {
	kind   kinds.Kind // kind of the object in before
	before []byte     // the object before the event; nil if there is none, or once replaced
	guild  snowflake.ID
	bulk   map[snowflake.ID][]byte // the old messages of a bulk deletion
	list   []byte                  // the guild's old emojis or stickers; nil once replaced
	self   []byte                  // the bot's own user before a USER_UPDATE; nil once replaced
	// threads has the threads that an updated channel had, until disgo removes them.
	threads map[snowflake.ID][]byte
	// unready is set for a GUILD_CREATE of a guild that the bot was already in.
	unready bool
	// leaving is set while disgo's GUILD_DELETE handler is clearing the caches.
	leaving bool
}

// kindOf maps update and delete events to the kind of object that they change.
var kindOf = map[gateway.EventType]kinds.Kind{
	gateway.EventTypeGuildUpdate:                kinds.Guilds,
	gateway.EventTypeGuildDelete:                kinds.Guilds,
	gateway.EventTypeGuildRoleUpdate:            kinds.Roles,
	gateway.EventTypeGuildRoleDelete:            kinds.Roles,
	gateway.EventTypeChannelUpdate:              kinds.Channels,
	gateway.EventTypeChannelDelete:              kinds.Channels,
	gateway.EventTypeThreadUpdate:               kinds.Channels,
	gateway.EventTypeThreadDelete:               kinds.Channels,
	gateway.EventTypeGuildMemberUpdate:          kinds.Members,
	gateway.EventTypeGuildMemberRemove:          kinds.Members,
	gateway.EventTypePresenceUpdate:             kinds.Presences,
	gateway.EventTypeVoiceStateUpdate:           kinds.VoiceStates,
	gateway.EventTypeGuildScheduledEventUpdate:  kinds.ScheduledEvents,
	gateway.EventTypeGuildScheduledEventDelete:  kinds.ScheduledEvents,
	gateway.EventTypeStageInstanceUpdate:        kinds.StageInstances,
	gateway.EventTypeStageInstanceDelete:        kinds.StageInstances,
	gateway.EventTypeGuildSoundboardSoundUpdate: kinds.SoundboardSounds,
	gateway.EventTypeGuildSoundboardSoundDelete: kinds.SoundboardSounds,
	gateway.EventTypeMessageUpdate:              kinds.Messages,
	gateway.EventTypeMessageDelete:              kinds.Messages,
}

func newOverlay(c *botnode.Context, data gateway.EventData) *overlay {
	t := &overlay{guild: c.Origin().Guild}
	if kind, ok := kindOf[gateway.EventType(c.Event())]; ok {
		t.kind = kind
		t.before = c.Before()
	}
	switch data.(type) {
	case gateway.EventGuildCreate:
		t.unready = !c.Invited()
	case gateway.EventMessageDeleteBulk:
		t.bulk = byID(c.Before())
	case gateway.EventChannelUpdate:
		t.threads = byID(jsonscan.Get(t.before, "threads"))
	case gateway.EventGuildDelete:
		t.leaving = true
	case gateway.EventGuildEmojisUpdate:
		t.kind = kinds.Emojis
		t.list = c.Before()
	case gateway.EventGuildStickersUpdate:
		t.kind = kinds.Stickers
		t.list = c.Before()
	case gateway.EventUserUpdate:
		t.self = c.Before()
	}
	return t
}

// byID indexes a list of objects.
func byID(list []byte) map[snowflake.ID][]byte {
	objects := make(map[snowflake.ID][]byte)
	_ = jsonscan.Elements(list, func(obj []byte) bool {
		objects[snowflake.ID(jsonscan.ID(jsonscan.Get(obj, "id")))] = obj
		return true
	})
	return objects
}

// ids holds the fields that can be an object's cache key.
type ids struct {
	ID      snowflake.ID `json:"id"`
	UserID  snowflake.ID `json:"user_id"`
	SoundID snowflake.ID `json:"sound_id"`
	User    struct {
		ID snowflake.ID `json:"id"`
	} `json:"user"`
}

// old returns the object from before the event, if it is the one asked for.
func (t *overlay) old(kind kinds.Kind, id snowflake.ID) []byte {
	if t != nil && t.bulk != nil && kind == kinds.Messages {
		return t.bulk[id]
	}
	if t == nil || t.before == nil || t.kind != kind {
		return nil
	}
	var of ids
	if json.Unmarshal(t.before, &of) != nil {
		return nil
	}
	have := of.ID
	switch kind {
	case kinds.Members, kinds.Presences:
		have = of.User.ID
	case kinds.VoiceStates:
		have = of.UserID
	case kinds.SoundboardSounds:
		have = of.SoundID
	}
	if have != id {
		return nil
	}
	return t.before
}

// replaced notes that disgo has put the new object in, so that the overlay stops showing the old one.
func (t *overlay) replaced(kind kinds.Kind) {
	if t != nil && t.kind == kind {
		t.before = nil
		t.list = nil
	}
}

// grouped implements disgo's GroupedCache over one kind of the replicated caches. Writes only affect what the overlay
// shows.
type grouped[T any] struct {
	v    *botnode.Cache
	t    *overlay
	kind kinds.Kind
	get  func(group, id snowflake.ID) (T, error)
	list func(group snowflake.ID) iter.Seq2[T, error]
}

// Get implements cache.GroupedCache.
func (c *grouped[T]) Get(group, id snowflake.ID) (T, bool) {
	if v, ok := c.old(id); ok {
		return v, true
	}
	v, err := c.get(group, id)
	return v, err == nil
}

func (c *grouped[T]) old(id snowflake.ID) (v T, ok bool) {
	raw := c.t.old(c.kind, id)
	if raw == nil || payload.Unmarshal(raw, &v, c.t.guild) != nil {
		return v, false
	}
	return v, true
}

// Put implements cache.GroupedCache.
func (c *grouped[T]) Put(snowflake.ID, snowflake.ID, T) { c.t.replaced(c.kind) }

// Remove implements cache.GroupedCache: it returns the object from before the event.
func (c *grouped[T]) Remove(_, id snowflake.ID) (T, bool) {
	v, ok := c.old(id)
	c.t.replaced(c.kind)
	return v, ok
}

// GroupRemove implements cache.GroupedCache.
func (c *grouped[T]) GroupRemove(snowflake.ID) {}

// RemoveIf implements cache.GroupedCache.
func (c *grouped[T]) RemoveIf(cache.GroupedFilterFunc[T]) {}

// GroupRemoveIf implements cache.GroupedCache.
func (c *grouped[T]) GroupRemoveIf(snowflake.ID, cache.GroupedFilterFunc[T]) {}

// Len implements cache.GroupedCache.
func (c *grouped[T]) Len() int {
	n, _ := c.v.Count(c.kind)
	return n
}

// GroupLen implements cache.GroupedCache.
func (c *grouped[T]) GroupLen(group snowflake.ID) (n int) {
	for _, err := range c.v.Raw().List(c.kind, group) {
		if err == nil {
			n++
		}
	}
	return n
}

// All implements cache.GroupedCache.
func (c *grouped[T]) All() iter.Seq2[snowflake.ID, T] {
	return func(yield func(snowflake.ID, T) bool) {
		var last snowflake.ID
		for o, err := range c.v.Raw().All(c.kind) {
			if err != nil || o.Group == last {
				continue
			}
			last = o.Group
			for v := range c.GroupAll(last) {
				if !yield(last, v) {
					return
				}
			}
		}
	}
}

// GroupAll implements cache.GroupedCache. disgo compares its result with an event's emojis or stickers, to find which
// were created, changed and deleted.
func (c *grouped[T]) GroupAll(group snowflake.ID) iter.Seq[T] {
	var old []T
	hasOld := c.t != nil && c.t.list != nil && c.t.kind == c.kind && c.t.guild == group
	if hasOld && payload.Unmarshal(c.t.list, &old, group) == nil {
		return slices.Values(old)
	}
	return skipErrors(c.list(group))
}

// skipErrors skips the elements that have an error.
func skipErrors[T any](seq iter.Seq2[T, error]) iter.Seq[T] {
	return func(yield func(T) bool) {
		for v, err := range seq {
			if err == nil && !yield(v) {
				return
			}
		}
	}
}

// newCaches makes disgo's caches over the replicated ones. t may be nil.
func newCaches(v *botnode.Cache, t *overlay) cache.Caches {
	messages := func(channel snowflake.ID) iter.Seq2[discord.Message, error] {
		return v.Messages(channel, botnode.Span{})
	}
	return cache.New(
		cache.WithCaches(cache.FlagsAll),
		cache.WithSelfUserCache(selfUser{v, t}),
		cache.WithGuildCache(newGuildCache(v, t)),
		cache.WithChannelCache(newChannelCache(v, t)),
		cache.WithStageInstanceCache(cache.NewStageInstanceCache(&grouped[discord.StageInstance]{
			v, t, kinds.StageInstances, v.StageInstance, v.StageInstances,
		})),
		cache.WithGuildScheduledEventCache(cache.NewGuildScheduledEventCache(&grouped[discord.GuildScheduledEvent]{
			v, t, kinds.ScheduledEvents, v.ScheduledEvent, v.ScheduledEvents,
		})),
		cache.WithGuildSoundboardSoundCache(cache.NewGuildSoundboardSoundCache(&grouped[discord.SoundboardSound]{
			v, t, kinds.SoundboardSounds, v.SoundboardSound, v.SoundboardSounds,
		})),
		cache.WithRoleCache(cache.NewRoleCache(&grouped[discord.Role]{
			v, t, kinds.Roles, v.Role, v.Roles,
		})),
		cache.WithMemberCache(cache.NewMemberCache(&grouped[discord.Member]{
			v, t, kinds.Members, v.Member, v.Members,
		})),
		cache.WithPresenceCache(cache.NewPresenceCache(&grouped[discord.Presence]{
			v, t, kinds.Presences, v.Presence, v.Presences,
		})),
		cache.WithVoiceStateCache(cache.NewVoiceStateCache(&grouped[discord.VoiceState]{
			v, t, kinds.VoiceStates, v.VoiceState, v.VoiceStates,
		})),
		cache.WithMessageCache(cache.NewMessageCache(&grouped[discord.Message]{
			v, t, kinds.Messages, v.Message, messages,
		})),
		cache.WithEmojiCache(cache.NewEmojiCache(&grouped[discord.Emoji]{
			v, t, kinds.Emojis, v.Emoji, v.Emojis,
		})),
		cache.WithStickerCache(cache.NewStickerCache(&grouped[discord.Sticker]{
			v, t, kinds.Stickers, v.Sticker, v.Stickers,
		})),
	)
}

// selfUser is the bot's own user.
type selfUser struct {
	v *botnode.Cache
	t *overlay
}

// SelfUser implements cache.SelfUserCache.
func (s selfUser) SelfUser() (discord.OAuth2User, bool) {
	var old discord.OAuth2User
	if s.t != nil && s.t.self != nil && json.Unmarshal(s.t.self, &old) == nil {
		return old, true
	}
	u, err := s.v.Self()
	return u, err == nil
}

// SetSelfUser implements cache.SelfUserCache.
func (s selfUser) SetSelfUser(discord.OAuth2User) {
	if s.t != nil {
		s.t.self = nil
	}
}
