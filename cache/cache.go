package cache

// Tags of the stores in snapshots and digests. Lower numbers are Kinds.
const (
	tagGuildShard = 0x40 + iota // guild -> shard, and whether it is unavailable
	tagSelf                     // the bot's own user
	tagUnverified               // members that may have left unseen
	tagChunks                   // guild -> request for a full member list, and chunks seen of it
	tagLasts                    // channel or thread -> its last message
	tagSweep                    // kind -> progress of the sweep after a policy change
)

// Cache holds what one bot's gateway sessions have shown it: a table for each kind of Discord's objects, and the
// stores, which hold botnode's own records about them. See the package comment for which calls may run concurrently.
type Cache struct {
	tables [kindCount]table
	stores stores
	index  index
	seq    uint64 // writes so far
	sum    Digest
	by     *applier // applies events and makes all writes; nil in a frozen cache
}

// stores holds the saved data that isn't an object of Discord's.
type stores struct {
	guildShards  tree[guildShard] // {guild, 0}: the guilds that the bot is in
	unverified   tree[struct{}]   // {guild, user}
	chunks       tree[uint64]     // {guild, 0} -> request in flight and chunks seen
	lastMessages tree[uint64]     // {channel or thread, 0} -> last message; only of cached ones
	self         string
}

// index is derived from the tables, and is neither saved nor hashed.
type index struct {
	channels      tree[uint64]   // {channel or thread, 0} -> guild
	userGuilds    tree[struct{}] // {user, guild}: where the user is a cached member
	messageCounts tree[uint64]   // {guild, channel} -> messages cached
	shards        tree[uint64]   // {shard count, shard} -> guilds
	available     int            // guilds that Discord has sent, and can serve now
}

// guildShard says which shard sees a guild, and whether Discord can't serve it now.
type guildShard struct {
	shard, total uint32
	unavailable  bool
}

// New returns an empty cache.
func New(p Policies) *Cache {
	c := &Cache{}
	c.by = &applier{writer: writer{Cache: c}}
	for i := range c.tables {
		c.tables[i].kind = Kind(i)
		c.tables[i].policy = p[i]
	}
	return c
}

// Policies returns the policies in force.
func (c *Cache) Policies() Policies {
	var p Policies
	for i := range c.tables {
		p[i] = c.tables[i].policy
	}
	return p
}

// Writes returns how many objects have been written since the cache was made.
func (c *Cache) Writes() uint64 { return c.seq }

// KindStats counts the objects of a kind.
type KindStats struct {
	Kind    Kind
	Count   int
	Bytes   int64 // len of the raw JSON plus a constant for each object
	Policy  Policy
	Evicted uint64 // objects that a policy dropped, since the cache was made
	// Sweeping means that the policy has changed, and not all cached objects follow it yet.
	Sweeping bool
}

// Stats returns the counts of every kind, in order.
func (c *Cache) Stats() []KindStats {
	stats := make([]KindStats, kindCount)
	for i := range c.tables {
		t := &c.tables[i]
		stats[i] = KindStats{
			Kind: t.kind, Count: t.recs.len(), Bytes: t.bytes, Policy: t.policy,
			Evicted: t.evicted, Sweeping: t.sweep.active,
		}
	}
	return stats
}
