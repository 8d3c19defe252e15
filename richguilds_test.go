package botnode

import (
	"cmp"
	"go/build"
	"iter"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/snowflake/v2"
	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/author/payload"
	"github.com/botnode/botnode/internal/testkit/richguilds"
)

// untypedEvents are the events that disgo has no type for.
var untypedEvents = []string{
	discord.EventChannelInfo, discord.EventVoiceChannelStatusUpdate, discord.EventVoiceChannelStartTimeUpdate,
}

// TestEachEventHasItsType: On takes each of disgo's events, and the manual names those of Discord that disgo lacks.
func TestEachEventHasItsType(t *testing.T) {
	t.Parallel()
	manual, err := os.ReadFile("docs/cache.md")
	if err != nil {
		t.Fatal(err)
	}
	// These three are disgo's own, and never come from Discord.
	usable := []string{"EventUnknown", "EventRaw", "EventHeartbeatAck"}
	for _, name := range discord.AllEvents() {
		sample := payload.Sample(name)
		_, isUntyped := sample.(gateway.EventUnknown)
		switch {
		case sample == nil || isUntyped != slices.Contains(untypedEvents, name):
			t.Errorf("%s has the type %T", name, sample)
		case isUntyped && !strings.Contains(string(manual), name):
			t.Errorf("docs/cache.md doesn't name %s", name)
		case !isUntyped:
			usable = append(usable, reflect.TypeOf(sample).Name())
		}
	}
	slices.Sort(usable)
	if want := eventTypesOfDisgo(t); !slices.Equal(usable, want) {
		t.Errorf("the types of the events are\n%v, and disgo has\n%v", usable, want)
	}
	if _, err := eventName[gateway.EventRaw](); err == nil || !strings.Contains(err.Error(), "OnRaw") {
		t.Errorf("a handler of EventRaw: %v", err)
	}
}

func eventTypesOfDisgo(t *testing.T) (names []string) {
	t.Helper()
	pkg, err := build.Import(reflect.TypeFor[gateway.EventData]().PkgPath(), ".", build.FindOnly)
	if err != nil {
		t.Fatal(err)
	}
	source, err := os.ReadFile(filepath.Join(pkg.Dir, "gateway_events.go"))
	if err != nil {
		t.Fatal(err)
	}
	for _, found := range regexp.MustCompile(`(?m)^func \((\w+)\) eventData`).FindAllSubmatch(source, -1) {
		names = append(names, string(found[1]))
	}
	slices.Sort(names)
	return names
}

// richSession returns all events of a session with the rich guilds.
func richSession() []richguilds.Event {
	all := []richguilds.Event{{Type: discord.EventReady, Data: richguilds.Ready()}}
	for _, guild := range richguilds.Before() {
		all = append(all, richguilds.AsSent(guild, discord.IntentsAll, 250))
	}
	return slices.Concat(all, richguilds.Events(), richguilds.Later())
}

// TestRichEventsAreDecoded: each event has its type, no part of a list is dropped, and all of its objects are complete.
func TestRichEventsAreDecoded(t *testing.T) {
	t.Parallel()
	objects := objectCheck{t, map[string]bool{}}
	for _, e := range richSession() {
		decoded, err := payload.Decode(e.Type, e.Data)
		if err != nil || reflect.TypeOf(decoded) != reflect.TypeOf(payload.Sample(e.Type)) {
			t.Errorf("%s is decoded as %T: %v", e.Type, decoded, err)
			continue
		}
		d := gjson.ParseBytes(e.Data)
		guild := d.Get("guild_id").Uint()
		if g, ok := decoded.(gateway.EventGuildCreate); ok {
			guild = uint64(g.ID)
			for list, got := range map[string]int{
				"channels": len(g.Channels), "threads": len(g.Threads), "members": len(g.Members),
				"presences": len(g.Presences), "voice_states": len(g.VoiceStates), "stickers": len(g.Stickers),
				"stage_instances": len(g.StageInstances), "guild_scheduled_events": len(g.GuildScheduledEvents),
				"soundboard_sounds": len(g.SoundboardSounds), "emojis": len(g.Emojis),
			} {
				if want := len(d.Get(list).Array()); got != want {
					t.Errorf("guild %d has %d %s, want %d", guild, got, list, want)
				}
			}
		}
		objects.check(e.Type, snowflake.ID(guild), decoded)
	}
	objects.sawAllKinds()
}

// TestRichGuildsAreReadFromTheCache: after each event, the typed methods give all objects, and each is complete. So is
// the old object of an update.
func TestRichGuildsAreReadFromTheCache(t *testing.T) {
	t.Parallel()
	c := cache.New(allKinds())
	objects := objectCheck{t, map[string]bool{}}
	for _, e := range richSession() {
		guild := snowflake.ID(gjson.GetBytes(e.Data, "guild_id").Uint())
		if before := c.Before(e.Type, e.Data); before != nil && guild != 0 {
			objects.checkOld(e.Type, guild, before)
		}
		c.Apply(0, 1, e.Type, e.Data)
		if e.Type == discord.EventGuildCreate {
			guild = snowflake.ID(gjson.GetBytes(e.Data, "id").Uint())
		}
		if guild != 0 {
			objects.checkGuild(CacheOf(c), guild)
		}
	}
	v := CacheOf(c)
	checkAll(&objects, 0, v.Guilds(), func(g dgo.Guild) (dgo.Guild, error) { return v.Guild(g.ID) })
	checkAll(&objects, 0, v.Users(), func(u dgo.User) (dgo.User, error) { return v.User(u.ID) })
	objects.sawAllKinds()
}

// objectCheck checks decoded objects, and remembers their kinds.
type objectCheck struct {
	t    *testing.T
	seen map[string]bool
}

func (o *objectCheck) checkGuild(v *Cache, g snowflake.ID) {
	o.t.Helper()
	checkAll(o, g, v.Channels(g), func(c dgo.GuildChannel) (dgo.GuildChannel, error) {
		checkAll(o, g, v.Messages(c.ID(), Span{}), func(m dgo.Message) (dgo.Message, error) {
			return v.Message(c.ID(), m.ID)
		})
		return v.Channel(c.ID())
	})
	checkAll(o, g, v.Threads(g), func(x dgo.GuildThread) (dgo.GuildThread, error) { return v.Thread(x.ID()) })
	checkAll(o, g, v.Roles(g), func(x dgo.Role) (dgo.Role, error) { return v.Role(g, x.ID) })
	checkAll(o, g, v.Emojis(g), func(x dgo.Emoji) (dgo.Emoji, error) { return v.Emoji(g, x.ID) })
	checkAll(o, g, v.Stickers(g), func(x dgo.Sticker) (dgo.Sticker, error) { return v.Sticker(g, x.ID) })
	checkAll(o, g, v.Members(g), func(x dgo.Member) (dgo.Member, error) { return v.Member(g, x.User.ID) })
	checkAll(o, g, v.Presences(g), func(x dgo.Presence) (dgo.Presence, error) {
		return v.Presence(g, x.PresenceUser.ID)
	})
	checkAll(o, g, v.VoiceStates(g), func(x dgo.VoiceState) (dgo.VoiceState, error) {
		return v.VoiceState(g, x.UserID)
	})
	checkAll(o, g, v.StageInstances(g), func(x dgo.StageInstance) (dgo.StageInstance, error) {
		return v.StageInstance(g, x.ID)
	})
	checkAll(o, g, v.ScheduledEvents(g), func(x dgo.GuildScheduledEvent) (dgo.GuildScheduledEvent, error) {
		return v.ScheduledEvent(g, x.ID)
	})
	checkAll(o, g, v.SoundboardSounds(g), func(x dgo.SoundboardSound) (dgo.SoundboardSound, error) {
		return v.SoundboardSound(g, x.SoundID)
	})
}

// checkAll checks the objects of an iterator, and that the method for a single object gives the same.
func checkAll[T any](o *objectCheck, guild snowflake.ID, all iter.Seq2[T, error], one func(T) (T, error)) {
	o.t.Helper()
	for object, err := range all {
		if err != nil {
			o.t.Fatal(err)
		}
		o.check("the cache", guild, object)
		if same, err := one(object); err != nil || !reflect.DeepEqual(same, object) {
			o.t.Fatalf("alone, %+v is %+v: %v", object, same, err)
		}
	}
}

// checkOld decodes the old object of an event as OnUpdate does.
func (o *objectCheck) checkOld(event string, guild snowflake.ID, before []byte) {
	o.t.Helper()
	kind, _ := cache.KindBefore(event)
	old := map[cache.Kind]any{
		cache.Guilds: new(dgo.Guild), cache.Channels: new(dgo.GuildChannel), cache.Threads: new(dgo.GuildThread),
		cache.Roles: new(dgo.Role), cache.Members: new(dgo.Member), cache.Presences: new(dgo.Presence),
		cache.VoiceStates: new(dgo.VoiceState), cache.StageInstances: new(dgo.StageInstance),
		cache.ScheduledEvents: new(dgo.GuildScheduledEvent), cache.SoundboardSounds: new(dgo.SoundboardSound),
		cache.Messages: new(dgo.Message), cache.Emojis: new([]dgo.Emoji), cache.Stickers: new([]dgo.Sticker),
	}[kind]
	if event == discord.EventMessageDeleteBulk {
		old = new([]dgo.Message)
	}
	if err := payload.Unmarshal(before, old, guild); err != nil {
		o.t.Errorf("the old object of %s: %v", event, err)
	}
	o.check("the old object of "+event, guild, old)
}

// check walks a value. Each object in it must name its guild, each member must have a user, and each role must
// have the tag that its name stands for in the rich guilds.
func (o *objectCheck) check(where string, guild snowflake.ID, value any) {
	o.t.Helper()
	walkStructs(reflect.ValueOf(value), func(object any) {
		var got *snowflake.ID
		switch x := object.(type) {
		case dgo.Role:
			got = &x.GuildID
			o.checkTags(where, x)
		case dgo.Member:
			got = &x.GuildID
			if x.User.ID == 0 {
				o.t.Fatalf("%s: a member has no user", where)
			}
		case dgo.GuildChannel:
			got = new(x.GuildID())
		case dgo.Emoji:
			got = &x.GuildID
		case dgo.Sticker:
			got = x.GuildID
		case dgo.SoundboardSound:
			got = x.GuildID
		case dgo.Message:
			got = x.GuildID
		case dgo.Presence:
			got = &x.GuildID
		case dgo.VoiceState:
			got = &x.GuildID
		case dgo.StageInstance:
			got = &x.GuildID
		case dgo.GuildScheduledEvent:
			got = &x.GuildID
		default:
			return
		}
		o.seen[reflect.TypeOf(object).Name()] = true
		if guild != 0 && (got == nil || *got != guild) {
			o.t.Fatalf("%s: a %T has the guild %v, want %d", where, object, got, guild)
		}
	})
}

func (o *objectCheck) checkTags(where string, role dgo.Role) {
	o.t.Helper()
	tags := cmp.Or(role.Tags, &dgo.RoleTag{})
	for name, hasTag := range map[string]bool{
		"booster": tags.PremiumSubscriber, "linked": tags.GuildConnections, "patron": tags.AvailableForPurchase,
	} {
		if hasTag != (role.Name == name) {
			o.t.Fatalf("%s: the role %s has the tags %+v", where, role.Name, tags)
		}
		if hasTag {
			o.seen[name] = true
		}
	}
}

func (o *objectCheck) sawAllKinds() {
	o.t.Helper()
	for kind := range strings.FieldsSeq("booster linked patron Role Member GuildTextChannel GuildForumChannel " +
		"GuildThread Emoji Sticker SoundboardSound Message Presence VoiceState StageInstance GuildScheduledEvent") {
		if !o.seen[kind] {
			o.t.Errorf("no %s was checked", kind)
		}
	}
}

// walkStructs calls visit with each struct that isn't empty, and is reached through exported fields.
func walkStructs(v reflect.Value, visit func(any)) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		walkStructs(v.Elem(), visit)
	case reflect.Slice, reflect.Map:
		for _, element := range v.Seq2() {
			walkStructs(element, visit)
		}
	case reflect.Struct:
		switch v.Interface().(type) {
		case dgo.MessageReaction, gateway.EventVoiceChannelEffectSend: // their emojis may be of any guild
			return
		}
		if v.IsZero() {
			return
		}
		visit(v.Interface())
		for field, value := range v.Fields() {
			if field.IsExported() {
				walkStructs(value, visit)
			}
		}
	}
}
