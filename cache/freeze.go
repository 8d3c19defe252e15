package cache

// Freeze returns a read-only copy of the cache, which never changes and needs no lock. Like
// Capture, it takes microseconds whatever the size. Readers of the live cache may call it
// concurrently; only writes must be excluded. The copy keeps shared pages from being collected, so
// holding it for long costs memory.
func (c *Cache) Freeze() *Cache {
	f := &Cache{seq: c.seq, sum: c.sum, stores: c.stores.freeze(), index: c.index.freeze()}
	for i := range c.tables {
		t := &c.tables[i]
		f.tables[i] = table{kind: t.kind, policy: t.policy, bytes: t.bytes, evicted: t.evicted, sweep: t.sweep, recs: t.recs.capture()}
	}
	return f
}

func (s *stores) freeze() stores {
	return stores{
		homes: s.homes.capture(), unverified: s.unverified.capture(), chunks: s.chunks.capture(), lasts: s.lasts.capture(), self: s.self,
	}
}

func (x *index) freeze() index {
	return index{channels: x.channels.capture(), places: x.places.capture(), talks: x.talks.capture(), shards: x.shards.capture()}
}
