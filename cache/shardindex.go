package cache

// GuildsSeenBy returns how many guilds were last seen by a shard. Unlike GuildCount it never walks the guilds, and
// leaves out the guilds that were last seen under another shard count.
func (c *Cache) GuildsSeenBy(shard, total int) int {
	n, _ := c.index.shards.get(key{uint64(total), uint64(shard)})
	return int(n)
}

// GuildsIn returns how many guilds the bot is in.
func (c *Cache) GuildsIn() int { return c.stores.guildShards.len() }

// GuildsAvailable returns how many of the bot's guilds have arrived since the READY that named them, and aren't in an
// outage. It doesn't depend on the caches' policies.
func (c *Cache) GuildsAvailable() int { return c.index.available }

// recountAvailable counts the available guilds anew, after guildShards was changed without addGuild and removeGuild.
func (c *Cache) recountAvailable() {
	c.index.available = 0
	c.stores.guildShards.ascend(key{}, func(_ key, h guildShard) bool {
		if !h.unavailable {
			c.index.available++
		}
		return true
	})
}

// addGuild counts a guild for the shard that sees it.
func (x *index) addGuild(h guildShard) {
	if !h.unavailable {
		x.available++
	}
	k := key{uint64(h.total), uint64(h.shard)}
	n, _ := x.shards.get(k)
	x.shards.set(k, n+1)
}

// removeGuild undoes addGuild.
func (x *index) removeGuild(h guildShard) {
	if !h.unavailable {
		x.available--
	}
	k := key{uint64(h.total), uint64(h.shard)}
	if n, _ := x.shards.get(k); n > 1 {
		x.shards.set(k, n-1)
	} else {
		x.shards.remove(k)
	}
}

// singleLayout reports whether all guilds were last seen under one shard count.
func (x *index) singleLayout(total uint64) bool {
	if k, _, ok := x.shards.first(key{}); ok && k.a < total {
		return false
	}
	_, _, more := x.shards.first(key{total + 1, 0})
	return !more
}
