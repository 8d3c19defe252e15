package cache

// Freeze returns a read-only copy of the cache, which never changes and needs no lock. Like Capture, it takes
// microseconds whatever the size. Readers of the live cache may call it concurrently. Only writes must be excluded. The
// copy keeps the pages that it shares from being garbage collected, so holding it for long costs memory.
func (c *Cache) Freeze() *Cache {
	f := &Cache{seq: c.seq, sum: c.sum, stores: c.stores.freeze(), index: c.index.freeze()}
	for i := range c.tables {
		t := &c.tables[i]
		f.tables[i] = table{
			kind: t.kind, policy: t.policy, bytes: t.bytes, evicted: t.evicted, sweep: t.sweep, recs: t.recs.capture(),
		}
	}
	return f
}

func (s *stores) freeze() stores {
	return stores{
		guildShards: s.guildShards.capture(), unverified: s.unverified.capture(), chunks: s.chunks.capture(),
		lastMessages: s.lastMessages.capture(), self: s.self,
	}
}

func (x *index) freeze() index {
	return index{
		channels: x.channels.capture(), userGuilds: x.userGuilds.capture(),
		messageCounts: x.messageCounts.capture(), shards: x.shards.capture(), available: x.available,
	}
}

// Thaw returns a copy of a frozen cache to which events can be applied. The copy shares whatever it doesn't write. It
// evicts nothing, because a frozen cache doesn't know the order of its writes.
func (c *Cache) Thaw() *Cache { return c.ThawUnder(c.Policies()) }

// ThawUnder is Thaw for a copy whose writes follow other policies.
func (c *Cache) ThawUnder(policies Policies) *Cache {
	t := &Cache{seq: c.seq, sum: c.sum, stores: stores{self: c.stores.self}, index: index{available: c.index.available}}
	t.by = &applier{writer: writer{Cache: t}}
	for i := range c.tables {
		from := &c.tables[i]
		t.tables[i] = table{kind: from.kind, policy: policies[i], bytes: from.bytes}
		t.tables[i].recs.pages = from.recs.pages.Fork()
		if policies[i].Mode == Bounded {
			t.tables[i].policy = Policy{Mode: On, Filter: policies[i].Filter}
		}
	}
	forks := t.plainTrees()
	for i, from := range c.plainTrees() {
		*forks[i].pages = from.pages.Fork()
	}
	return t
}
