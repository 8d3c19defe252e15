package fsm

import (
	"cmp"
	"iter"
	"slices"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// The methods in this file read the state. Call the methods of State, Bot and Shard only inside Machine.View. After
// View has returned, callers may keep entries, the values of keys, and the fields of results that were returned by
// value.

// Node returns what is known of a node.
func (s *State) Node(id string) (Node, bool) {
	n := s.nodes[id]
	if n == nil {
		return Node{}, false
	}
	return *n, true
}

// Nodes returns the ids of all nodes that ever registered, sorted.
func (s *State) Nodes() []string { return sortedNames(s.nodes) }

// IsUp reports whether ref is a node's newest process and up.
func (s *State) IsUp(ref NodeRef) bool { return s.node(ref) != nil }

// Bot returns a bot, or nil.
func (s *State) Bot(name string) *Bot { return s.bots[name] }

// BotNames returns the names of all bots, sorted.
func (s *State) BotNames() []string { return sortedNames(s.bots) }

// BotCount returns the number of bots.
func (s *State) BotCount() int { return len(s.bots) }

// Cache returns the bot's caches, to read.
func (b *Bot) Cache() *cache.Cache { return b.cache }

// VoiceGuilds returns the guilds in which the bot has joined a voice channel through the session of one of its shards,
// and not in a program outside of botnode.
func (b *Bot) VoiceGuilds() (guilds []discord.Snowflake) {
	self := b.cache.SelfID()
	for ref, voiceState := range b.cache.All(cache.VoiceStates, cache.Ref{}) {
		if ref.ID != self {
			continue
		}
		shard := b.shards[b.ShardOf(ref.Group)]
		if shard != nil && jsonscan.String(jsonscan.Get(voiceState, "session_id")) == shard.SID {
			guilds = append(guilds, ref.Group)
		}
	}
	return guilds
}

// Shard returns a copy of a shard's record.
func (b *Bot) Shard(k ShardKey) (Shard, bool) {
	sh := b.shards[k]
	if sh == nil {
		return Shard{}, false
	}
	return *sh, true
}

// Shards returns copies of the shards of the layout in force, by index. It includes a growing bot's
// new shards that have their guilds, and old shards that still have pending entries.
func (b *Bot) Shards() []Shard {
	return slices.AppendSeq(make([]Shard, 0, len(b.shards)), b.EachShard())
}

// EachShard yields what Shards returns, without a slice of copies. For a large bot, such slices would be most of an
// idle leader's garbage.
func (b *Bot) EachShard() iter.Seq[Shard] {
	return func(yield func(Shard) bool) {
		for _, sh := range b.sortedShards() {
			isListed := b.inUse(sh) || sh.pending.Len() > 0
			if isListed && !yield(*sh) {
				return
			}
		}
	}
}

// Permit returns who got the newest permit of an identify key, and whether it
// is still held. The zero holder means that none is known.
func (b *Bot) Permit(key uint32) (last PermitHolder, held bool) {
	p := b.permits[key]
	return p.PermitHolder, p.Held
}

// PermitKeys returns the identify keys that may have been used lately, sorted.
func (b *Bot) PermitKeys() []uint32 { return sortedKeys(b.permits, cmp.Compare[uint32]) }

// InterestList returns what the journal takes, sorted by type.
func (b *Bot) InterestList() []Interest { return b.interests.list() }

// Pending returns the number of entries that handlers still want, and the sum
// of their sizes in bytes.
func (j *journal) Pending() (count int, bytes int64) { return j.pending, j.pendingBytes }

// Entry returns a pending entry.
func (b *Bot) Entry(k ShardKey, pos uint64) (*Entry, bool) {
	if sh := b.shards[k]; sh != nil {
		return sh.pending.Get(pos)
	}
	return nil, false
}

// PendingEntries returns all entries that handlers still want, by shard and
// position.
func (b *Bot) PendingEntries() iter.Seq[*Entry] {
	return func(yield func(*Entry) bool) {
		for _, sh := range b.sortedShards() {
			more := true
			sh.pending.Scan(func(_ uint64, e *Entry) bool {
				more = yield(e)
				return more
			})
			if !more {
				return
			}
		}
	}
}

// PendingCount returns the number of a shard's pending entries.
func (sh *Shard) PendingCount() int { return sh.pending.Len() }

// Oldest returns the shard's pending entry with the lowest position, or nil.
func (sh *Shard) Oldest() *Entry {
	_, e, _ := sh.pending.Min()
	return e
}

// OldestBut is like Oldest, but ignores the entries for which skip returns true.
func (sh *Shard) OldestBut(skip func(*Entry) bool) (oldest *Entry) {
	sh.pending.Scan(func(_ uint64, e *Entry) bool {
		if !skip(e) {
			oldest = e
		}
		return oldest == nil
	})
	return oldest
}

// RetainedFrom returns retained entries at or above pos, in order. They show the event but not its
// progress: handlers, runner and attempts are as they were when the entry was added.
func (j *journal) RetainedFrom(pos uint64) iter.Seq[*Entry] {
	return func(yield func(*Entry) bool) {
		j.retained.Ascend(pos, func(_ uint64, e *Entry) bool { return yield(e) })
	}
}

// Retained returns the retained entry at a position, as RetainedFrom does.
func (j *journal) Retained(pos uint64) (*Entry, bool) { return j.retained.Get(pos) }

// RetainedFirst returns the lowest position that is retained; 0 if none is.
func (j *journal) RetainedFirst() uint64 {
	pos, _, _ := j.retained.Min()
	return pos
}

// DeadLetters returns the dead letters by position.
func (j *journal) DeadLetters() []*DeadLetter { return j.dead.Values() }

// DeadLettersFrom returns the dead letters at or above pos, in order.
func (j *journal) DeadLettersFrom(pos uint64) iter.Seq[*DeadLetter] {
	return func(yield func(*DeadLetter) bool) {
		j.dead.Ascend(pos, func(_ uint64, d *DeadLetter) bool { return yield(d) })
	}
}

// DeadCount returns the number of dead letters.
func (j *journal) DeadCount() int { return j.dead.Len() }

// KVGet returns a key's item.
func (kv *kv) KVGet(key string) (KVItem, bool) {
	item, there := kv.items.Get(key)
	if !there || kv.deleted(key, item.Version) {
		return KVItem{}, false
	}
	return item, true
}

// KVBytes returns the bytes that keys and values take.
func (kv *kv) KVBytes() int64 { return kv.bytes }

// KVRev returns the last version assigned. It rises with every write.
func (kv *kv) KVRev() uint64 { return kv.rev }

// KVLen returns the number of keys, including those of a deleted prefix that aren't swept yet.
func (kv *kv) KVLen() int { return kv.items.Len() }

// KVScan returns the items whose keys start with prefix, in order of keys,
// beginning at the key from.
func (kv *kv) KVScan(prefix, from string) iter.Seq2[string, KVItem] {
	return kv.KVWalk(KVRange{Prefix: prefix, From: from}, false)
}

// WantsType reports whether the journal takes events of a type, and for which
// handlers.
func (b *Bot) WantsType(t string) (handlers []string, ok bool) {
	handlers, ok = b.interests[t]
	return slices.Clip(handlers), ok
}

// HearsOfMembers reports whether the bot is told of each change of a guild's members. If
// not, a cached member is as it was last seen: it may have other roles now, or have left.
func (b *Bot) HearsOfMembers(guild discord.Snowflake) bool {
	index, total, in := b.cache.GuildShard(guild)
	sh := b.shards[ShardKey{Layout: uint32(total), Index: uint32(index)}]
	unavailable, _ := b.cache.Home(guild)
	return in && !unavailable && sh != nil && sh.SID != "" && !sh.Parked &&
		discord.Intents(sh.Intents).Has(discord.IntentGuildMembers)
}

// KeyCount returns the number of keys without timers and the cluster's timeline: those that
// `botnode kv list` shows.
func (kv *kv) KeyCount() int {
	n := kv.KVLen() - kv.TimerCount()
	for range kv.KVScan(TimelinePrefix, "") {
		n--
	}
	return n
}
