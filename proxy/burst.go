package proxy

import (
	"cmp"
	"encoding/json"
	"time"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
)

// burst is what a client gets at the start of a new session: READY, and then an event for each guild, all from one
// snapshot of the cache. Their sequence numbers count up from 1, except that the last event gets the number that stands
// for the snapshot's position in the journal. So a client that has that number has everything up to that position.
type burst struct {
	sid         string       // the session's id
	last        int64        // the sequence number of the burst's last event
	frozen      *cache.Cache // the snapshot
	newest      *cache.Cache // the present cache, if the client catches up from an earlier snapshot
	application []byte       // the bot's application, as in READY
	guilds      []discord.Snowflake
	namesShard  bool      // IDENTIFY named a shard
	sent        int       // guilds sent so far
	deadline    time.Time // by when the client has to have read the burst
	readySent   bool      // READY was sent
}

// findGuilds sets b.guilds to those guilds of the snapshot that belong to the session's shard.
func (b *burst) findGuilds(s *session) {
	b.frozen.HomeGuilds(func(guild discord.Snowflake, _ bool) bool {
		if s.owns(guild) {
			b.guilds = append(b.guilds, guild)
		}
		return true
	})
}

// burstSize is how many bytes of events are sent before the connection's loop checks for other work.
const burstSize = 256 << 10

// sendGuilds sends the next part of the burst.
func (c *conn) sendGuilds() {
	b := c.burst
	s := c.sess
	c.batch(func() {
		n := 0
		if !b.readySent {
			b.readySent = true
			d := c.readyData()
			n += len(d)
			c.dispatch(discord.EventReady, b.number(s), &body{d: d})
		}
		for n < burstSize && b.sent < len(b.guilds) && c.ending == nil {
			if time.Now().After(b.deadline) {
				c.end(dropped("timed out waiting for the client to read READY and the guilds; reconnect"))
				return
			}
			guild := b.guilds[b.sent]
			b.sent++
			name, d := b.event(guild, s)
			n += len(d)
			c.dispatch(name, b.number(s), &body{d: d})
		}
	})
	if c.supervised.Load() { // a worker may take as long as it likes, while it advances
		c.stream.Load().NoteGuildsWritten()
		b.deadline = time.Now().Add(c.s.o.times.begin)
	}
	if c.ending == nil && b.sent == len(b.guilds) {
		c.burst = nil
		c.phase = live
	}
}

// size returns the number of events in the burst.
func (b *burst) size(s *session) int64 {
	if !s.intents.Has(discord.IntentGuilds) {
		return 1
	}
	return int64(len(b.guilds)) + 1
}

// number returns the sequence number of the event being sent; b.sent already includes that event.
func (b *burst) number(s *session) int64 {
	s.lastS = int64(b.sent) + 1
	if b.sent == len(b.guilds) {
		s.lastS = b.last
	}
	return s.lastS
}

// event returns the event that tells a session of a guild.
func (b *burst) event(guild discord.Snowflake, s *session) (name string, d []byte) {
	unavailable, _ := b.frozen.Home(guild)
	if unavailable {
		// events/gateway-events.mdx, "Guild Create".
		return discord.EventGuildDelete, []byte(`{"id":` + quoted(guild) + `,"unavailable":true}`)
	}
	return discord.EventGuildCreate, b.frozen.AppendGuildCreate(nil, guild, b.view(guild, s))
}

// The bounds of large_threshold (events/gateway-events.mdx, "Identify").
const (
	minThreshold = 50
	maxThreshold = 250
)

// checkThreshold returns the large_threshold that is in force for an IDENTIFY that asks for one.
func checkThreshold(asked int64) int64 {
	if asked < minThreshold || asked > maxThreshold {
		return minThreshold
	}
	return asked
}

// maxBurstMembers is the number of members above which a guild's members are sent only on request: some libraries
// refuse large messages.
const maxBurstMembers = 5000

// view selects what a session gets of a guild in its GUILD_CREATE.
func (b *burst) view(guild discord.Snowflake, s *session) cache.GuildView {
	hasMembers := s.intents.Has(discord.IntentGuildMembers)
	hasPresences := s.intents.Has(discord.IntentGuildPresences)
	members, _ := b.frozen.MemberCount(guild)
	isSmall := members <= s.largeThreshold
	// A library that gets all members needn't ask for them, guild by guild, at 110 requests a minute.
	allAreCached := members <= maxBurstMembers && b.frozen.MembersComplete(guild)
	// A client that catches up also needs the members that its previous process has seen: discord.js calls no listener
	// for a member that it lacks.
	needsCachedMembers := catchesUp(s.client) && fewMembers(b.frozen, guild)
	// With presences, Discord lists all members of a guild that isn't large, and discord.py doesn't ask for them. So a
	// guild of which the cache lacks some has to count as large.
	hasToAsk := hasMembers && hasPresences && !allAreCached
	v := cache.GuildView{
		Members: cache.MembersInUse, Presences: hasPresences, Large: new(!isSmall || hasToAsk),
		// A library would keep the members who have left unseen, and by their count might take its list for complete.
		Newest: cmp.Or(b.newest, b.frozen),
	}
	switch {
	case isSmall && (hasMembers || hasPresences):
		v.Members = cache.AllMembers
	case hasMembers && (allAreCached || needsCachedMembers):
		v.Members = cache.AllMembers
	}
	return v
}

// fewMembers reports whether a guild's cached members fit into the burst.
func fewMembers(ca *cache.Cache, guild discord.Snowflake) bool {
	n := 0
	for range ca.GuildMembers(guild) {
		n++
		if n > maxBurstMembers {
			return false
		}
	}
	return true
}

// readyData returns the d of READY (events/gateway-events.mdx, "Ready"), plus the other fields that libraries expect.
func (c *conn) readyData() []byte {
	b := c.burst
	s := c.sess
	type unavailable struct {
		ID          discord.Snowflake `json:"id"`
		Unavailable bool              `json:"unavailable"`
	}
	ready := struct {
		V           int             `json:"v"`
		User        json.RawMessage `json:"user"`
		Guilds      []unavailable   `json:"guilds"`
		SID         string          `json:"session_id"`
		Type        string          `json:"session_type"`
		Resume      string          `json:"resume_gateway_url"`
		Shard       []int           `json:"shard,omitempty"`
		Application json.RawMessage `json:"application"`
		Settings    struct{}        `json:"user_settings"`
		Private     []struct{}      `json:"private_channels"`
		Relations   []struct{}      `json:"relationships"`
		InGames     []struct{}      `json:"game_relationships"`
		Auth        struct{}        `json:"auth"`
		Presences   []struct{}      `json:"presences"`
		Requests    []struct{}      `json:"guild_join_requests"`
		Regions     []string        `json:"geo_ordered_rtc_regions"`
		Trace       []string        `json:"_trace"`
	}{
		V: c.version, User: b.frozen.Self(), Guilds: []unavailable{}, SID: b.sid, Type: "normal", Resume: c.resumeURL,
		Application: b.application, Private: []struct{}{}, Relations: []struct{}{}, Presences: []struct{}{},
		InGames: []struct{}{}, Requests: []struct{}{}, Regions: []string{}, Trace: []string{"botnode"},
	}
	if len(ready.Application) == 0 {
		ready.Application = json.RawMessage(`{"id":` + quoted(s.self) + `,"flags":0}`)
	}
	if b.namesShard {
		ready.Shard = []int{s.shard, s.shards}
	}
	for _, g := range b.guilds {
		ready.Guilds = append(ready.Guilds, unavailable{g, true})
	}
	if !s.intents.Has(discord.IntentGuilds) {
		b.guilds = nil // READY lists them, but guild events need the intent
	}
	d, err := json.Marshal(ready)
	if err != nil {
		panic(err) // the state holds valid JSON
	}
	return d
}
