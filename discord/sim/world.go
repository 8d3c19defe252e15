package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// world is the true state of the simulated Discord: its guilds, channels, users and messages. Its lock also orders
// events: code that changes the state dispatches the event before unlocking, so every session sees changes in the order
// in which they were made. Lock order: world, hub, session, conn; no I/O happens under any of them.
type world struct {
	mu     sync.Mutex
	guilds []*guild
	byID   map[ID]*guild
	// owner is the guild of each channel and thread.
	owner map[ID]*guild
	dms   map[ID]ID // channel -> recipient
	msgs  map[ID]*history
	rng   *rand.Rand
	users int64 // users numbered so far
	ids   idGen

	people  users
	objects uint64 // ids that variedID has given out

	dmOf      map[ID]ID   // recipient -> channel
	closedDMs map[ID]bool // by user
	left      map[ID]bool // the channels of guilds that the bot was removed from, and the foreign ones
}

// guild is one guild. Its rows never hold guild_id: it is added where Discord sends it.
type guild struct {
	id          ID
	index       int
	base        raw // the fields of a guild object without the lists
	joined      string
	channels    table
	roles       table
	emojis      table
	threads     table
	stickers    table
	sounds      table
	events      table // the scheduled events that aren't over
	stages      table // the stage instances
	members     memberSet
	voice       map[ID]raw // by user
	presences   map[ID]raw // by user
	text        []ID       // text channels that load may use
	unavailable bool
	requested   map[string]time.Time // op 8 for all members: last by session
	bans        table

	owner               ID
	botRole, moderators ID
	boosters            ID
	lenient             bool                  // see Options.AllRights
	handedOver          bool                  // see Server.GuildOwner
	bot                 *rights               // cached by rightsOf, dropped by review
	states              map[ID]*channelState  // cached by state, dropped when the channel changes
	hidden              map[ID]bool           // the channels that the bot can't view
	spoke               map[speaker]time.Time // the last message in slow mode
}

// ts formats a time as Discord does.
func ts(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000000-07:00") }

// newRand is repeatable for a seed.
func newRand(seed int64) *rand.Rand { return rand.New(rand.NewPCG(uint64(seed), 0)) }

func newWorld(o *Options) *world {
	w := &world{
		byID: map[ID]*guild{}, owner: map[ID]*guild{}, dms: map[ID]ID{}, msgs: map[ID]*history{},
		rng: newRand(o.Seed), dmOf: map[ID]ID{}, closedDMs: map[ID]bool{},
		left: map[ID]bool{ForeignChannel: true, GroupDM: true}, people: plainUsers{},
	}
	w.ids.lead.Store(int64(o.ClockLead))
	if o.Varied {
		w.people = variedUsers{}
	}
	for i := range max(0, o.Guilds) {
		size := o.Members
		if o.Varied {
			size = variedSize(dice{w.rng}, o.Members)
		}
		if i < len(o.GuildSizes) {
			size = o.GuildSizes[i]
		}
		w.addGuild(o, max(1, size))
	}
	return w
}

// addGuild makes a guild; its ids are fixed by its index, not by the clock.
func (w *world) addGuild(o *Options, members int) *guild {
	i := len(w.guilds)
	g := &guild{
		id: guildID(i), index: i, joined: "2021-03-04T05:06:07.000000+00:00",
		channels: newTable(o.Channels), roles: newTable(o.Roles), emojis: newTable(o.Emojis),
		threads: newTable(o.Threads), stickers: newTable(0), sounds: newTable(0), events: newTable(0),
		stages: newTable(0),
		voice:  map[ID]raw{}, presences: map[ID]raw{}, requested: map[string]time.Time{}, bans: newTable(0),
		members: memberSet{first: w.users, n: members, gone: map[int]bool{}, changed: map[ID]raw{}},
		lenient: o.AllRights, states: map[ID]*channelState{}, spoke: map[speaker]time.Time{},
	}
	g.members.users = w.people
	g.members.varied = o.Varied
	g.owner = g.members.id(min(1, members-1))
	w.users += int64(members)
	if o.Varied {
		g.id = w.variedID()
		w.populateVaried(g)
	} else {
		w.populate(o, g)
	}
	g.addStaff(o.BotPermissions)
	if !o.Varied && !o.Bare {
		w.addOneOfEach(g)
	}
	w.guilds = append(w.guilds, g)
	w.byID[g.id] = g
	return g
}

// idsAfter returns a function that counts out the ids for the objects of a new guild.
func idsAfter(last ID) func() ID {
	return func() ID {
		last += 1 << 8
		return last
	}
}

// populate gives a new guild what the options say that each has.
func (w *world) populate(o *Options, g *guild) {
	id := idsAfter(g.id)
	g.base = baseGuild(g)
	g.roles.put(g.id, roleObject(g.id, "@everyone", 0))
	for r := 1; r < o.Roles; r++ {
		role := id()
		g.roles.put(role, roleObject(role, fmt.Sprintf("role %d", r), r))
		g.members.roles = append(g.members.roles, role)
	}
	for c := range max(0, o.Channels) {
		w.addChannel(g, id(), 0, fmt.Sprintf("text-%d", c), c)
	}
	if len(g.text) > 0 {
		g.base = with(g.base, obj{"system_channel_id": g.text[0]}) // where Discord welcomes members
	}
	for c := range max(0, o.VoiceChannels) {
		w.addChannel(g, id(), 2, fmt.Sprintf("voice-%d", c), o.Channels+c)
	}
	for e := range max(0, o.Emojis) {
		em := id()
		g.emojis.put(em, emojiObject(em, fmt.Sprintf("emoji_%d", e)))
	}
	for t := range max(0, o.Threads) {
		if len(g.text) > 0 {
			th := id()
			r := threadObject(th, g.text[t%len(g.text)], BotID, fmt.Sprintf("thread %d", t))
			w.addThread(g, th, splice(r, "member", ownMembership))
		}
	}
	for p := 0; p < min(o.Presences, g.members.n-1); p++ {
		u := g.members.id(p + 1)
		g.presences[u] = presenceObject(u, "online")
	}
	g.botRole = id()
	g.moderators = id()
}

// addStaff gives the bot its role, above the ordinary ones, and makes the member after the owner a moderator.
func (g *guild) addStaff(bot Permissions) {
	g.roles.put(g.botRole, with(roleObject(g.botRole, "simbot", len(g.roles.keys)), obj{
		"permissions": bot, "managed": true, "tags": obj{"bot_id": BotID},
	}))
	g.members.staff = map[int]ID{0: g.botRole}
	if !g.lenient {
		g.addModerators()
		g.members.staff[2] = g.moderators
	}
}

func (g *guild) addModerators() {
	r := roleObject(g.moderators, "moderators", g.role(g.botRole).Position+1)
	g.roles.put(g.moderators, with(r, obj{"permissions": moderatorPermissions}))
}

// ordinaryRoles lists the roles without the bot's, the moderators' and the boosters'.
func (g *guild) ordinaryRoles() []ID {
	return slices.DeleteFunc(slices.Clone(g.roles.keys), func(id ID) bool {
		return id == g.botRole || id == g.moderators || id == g.boosters
	})
}

// partialMember returns a member without its user, as messages have it. It is nil for none, and without a guild.
func (g *guild) partialMember(user ID) raw {
	if g == nil || !g.members.has(user) {
		return nil
	}
	r, _ := g.members.get(user)
	m := decode(r)
	delete(m, "user")
	return encode(m)
}

// user renders a user, and reports whether the world has or had that user.
func (w *world) user(id ID) (raw, bool) {
	if id == OwnerID {
		return applicationOwner, true
	}
	number := w.people.number(id)
	numbered := number >= 1 && number < w.users && w.people.id(number) == id
	return w.people.render(id, number), id == BotID || numbered
}

// dmWith returns the channel of the direct messages with a user.
func (w *world) dmWith(user ID) ID {
	channel := w.dmOf[user]
	if channel != 0 {
		return channel
	}
	channel = w.ids.next()
	w.dms[channel] = user
	w.dmOf[user] = channel
	return channel
}

// exists reports whether a channel exists, even if the bot has no access to it.
func (w *world) exists(channel ID) bool {
	return w.owner[channel] != nil || w.dms[channel] != 0 || w.left[channel]
}

func (w *world) addChannel(g *guild, id ID, kind int, name string, pos int) {
	g.channels.put(id, channelObject(id, kind, name, pos))
	w.owner[id] = g
	if kind == 0 {
		g.text = append(g.text, id)
	}
}

func (w *world) addThread(g *guild, id ID, r raw) {
	g.threads.put(id, r)
	w.owner[id] = g
}

// guildOf is the guild with the id, or nil.
func (w *world) guildOf(id ID) *guild { return w.byID[id] }

// at is guild i modulo their number, skipping those that are gone or unavailable.
func (w *world) at(i int) *guild {
	for k := range w.guilds {
		if g := w.guilds[(i+k)%len(w.guilds)]; w.byID[g.id] == g && !g.unavailable {
			return g
		}
	}
	return nil
}
