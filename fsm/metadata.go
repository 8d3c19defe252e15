package fsm

import (
	"cmp"
	"encoding/json"

	"github.com/botnode/botnode/cache"
)

// Metadata is the part of the state that snapshots and digests encode whole: nodes, handlers, certificates and tokens,
// and each bot's configuration, shards, locks and clients. Journals, key-value items, caches, interactions, answers,
// arrivals and fragments are too large for that, and are written item by item.

func (s *State) encodeMetadata(w *writer) {
	w.string(s.ClusterID)
	w.uint(s.Generation)
	w.uint(s.Rules)
	w.uint(uint64(len(s.nodes)))
	for _, id := range sortedNames(s.nodes) {
		n := s.nodes[id]
		w.string(id)
		w.uint(n.Inc)
		w.bool(n.Up)
		w.bool(n.Draining)
		w.bool(n.Enlisted)
		w.uint(uint64(n.Weight))
		w.uint(uint64(n.MaxShards))
	}
	w.uint(uint64(len(s.handlers)))
	for _, ref := range s.registeredProcesses() {
		w.ref(ref)
		encodeBotHandlers(w, s.handlers[ref].list())
	}
	w.uint(uint64(len(s.bots)))
	for _, name := range s.BotNames() {
		s.bots[name].encodeMetadata(w)
	}
	s.encodeExtensions(w)
}

func (b *Bot) encodeMetadata(w *writer) {
	w.string(b.Name)
	w.bytes(b.Config.encode())
	w.uint(b.ConfigRev)
	w.uint(uint64(b.Layout))
	w.uint(b.LastPos)
	w.int(int64(b.Budget.Remaining))
	w.int(int64(b.Budget.Limit))
	w.int(int64(b.Budget.MaxConcurrency))
	w.uint(b.GapCount)
	w.uint(b.kv.rev)
	// The retained entries aren't hashed one by one. Their first position and their weight are written here so that the
	// digest covers them.
	w.uint(b.RetainedFirst())
	w.int(b.journal.bytes)
	w.uint(b.InterestsRev)
	encodeInterests(w, b.interests.list())
	w.uint(uint64(len(b.permits)))
	for _, key := range sortedKeys(b.permits, cmp.Compare[uint32]) {
		p := b.permits[key]
		w.uint(uint64(key))
		w.shard(p.Shard)
		w.uint(p.Epoch)
		w.uint(p.Ask)
		w.bool(p.Held)
	}
	w.uint(uint64(len(b.shards)))
	for _, sh := range b.sortedShards() {
		sh.encode(w)
	}
	w.uint(uint64(len(b.Gaps)))
	for _, g := range b.Gaps {
		w.shard(g.Shard)
		w.string(g.Kind)
		w.int(g.From)
		w.int(g.To)
		w.int(g.At)
	}
	w.uint(uint64(len(b.kv.recent)))
	for _, r := range b.kv.recent {
		w.uint(r.id)
		w.uint(r.version)
		w.bool(r.conflict)
		w.bool(r.refused)
	}
	b.encodeTicksLocksPresences(w)
	w.uint(b.Sweeps)
	w.uint(b.PinRev)
	b.encodeClients(w)
}

// encodeTicksLocksPresences writes schedules, locks and presences.
func (b *Bot) encodeTicksLocksPresences(w *writer) {
	w.uint(uint64(len(b.ticks)))
	for _, name := range sortedNames(b.ticks) {
		w.string(name)
		w.int(b.ticks[name])
	}
	w.uint(b.fence)
	w.uint(uint64(len(b.locks)))
	b.Locks(func(name string, l LockState) {
		w.string(name)
		w.ref(l.Holder)
		w.uint(l.Fence)
	})
	w.uint(b.presenceRev)
	w.uint(uint64(len(b.presences)))
	for _, shard := range sortedKeys(b.presences, cmp.Compare[uint32]) {
		w.uint(uint64(shard))
		w.bytes(b.presences[shard].raw)
		w.uint(b.presences[shard].rev)
	}
}

func (b *Bot) decodeTicksLocksPresences(r *reader) {
	for range r.count(2) {
		name := r.string()
		b.ticks[name] = r.int()
	}
	b.fence = r.uint()
	for range r.count(4) {
		name := r.string()
		b.locks[name] = LockState{Holder: r.ref(), Fence: r.uint()}
	}
	b.presenceRev = r.uint()
	for range r.count(3) {
		shard := r.uint32()
		b.presences[shard] = presence{raw: r.bytes(), rev: r.uint()}
	}
}

func (sh *Shard) encode(w *writer) {
	w.shard(sh.Key)
	w.uint(sh.Epoch)
	w.ref(sh.Owner)
	w.ref(sh.From)
	w.byte(byte(sh.Why))
	w.string(sh.SID)
	w.string(sh.URL)
	w.int(sh.C)
	w.uint(sh.Sessions)
	w.bool(sh.Parked)
	w.uint(sh.Intents)
	w.bool(sh.Planned)
	w.string(sh.Pin)
	w.byte(byte(sh.PinWhy))
}

func (s *State) decodeMetadata(r *reader) {
	s.ClusterID = r.string()
	s.Generation = r.uint()
	s.Rules = r.uint()
	for range r.count(7) {
		id := r.string()
		s.nodes[id] = &Node{
			Inc: r.uint(), Up: r.bool(), Draining: r.bool(), Enlisted: r.bool(),
			Weight: r.uint32(), MaxShards: r.uint32(),
		}
	}
	for range r.count(3) {
		ref := r.ref()
		s.handlers[ref] = newHandlersByBot(decodeBotHandlers(r))
	}
	for range r.count(21) {
		b := newBot(r.string())
		b.decodeMetadata(r)
		s.bots[b.Name] = b
	}
	s.decodeExtensions(r)
}

func (b *Bot) decodeMetadata(r *reader) {
	if err := json.Unmarshal(r.bytes(), &b.Config); err != nil && r.err == nil {
		r.fail("configuration is not valid JSON")
	}
	b.ConfigRev = r.uint()
	b.Layout = r.uint32()
	b.LastPos = r.uint()
	b.Budget = IdentifyBudget{Remaining: int(r.int()), Limit: int(r.int()), MaxConcurrency: int(r.int())}
	b.GapCount = r.uint()
	b.kv.rev = r.uint()
	_ = r.uint() // the first retained position, and
	_ = r.int()  // the weight of the retained entries: both are written only for the digest
	b.InterestsRev = r.uint()
	b.interests = newHandlerTable(decodeInterests(r))
	for range r.count(6) {
		key := r.uint32()
		p := PermitHolder{Shard: r.shard(), Epoch: r.uint(), Ask: r.uint()}
		b.permits[key] = permit{PermitHolder: p, Held: r.bool()}
	}
	for range r.count(17) {
		sh := &Shard{pending: newTree[uint64, *Entry]()}
		sh.decode(r)
		b.shards[sh.Key] = sh
	}
	for range r.count(6) {
		b.Gaps = append(b.Gaps, GapRecord{Shard: r.shard(), Kind: r.string(), From: r.int(), To: r.int(), At: r.int()})
	}
	for range r.count(4) {
		b.kv.recent = append(b.kv.recent, kvRequest{
			id: r.uint(), version: r.uint(), conflict: r.bool(), refused: r.bool(),
		})
	}
	b.decodeTicksLocksPresences(r)
	b.Sweeps = r.uint()
	b.PinRev = r.uint()
	b.decodeClients(r)
	policies, err := b.Config.Policies()
	if err != nil && r.err == nil {
		r.fail("invalid cache policy")
	}
	b.cache = cache.New(policies)
}

func (sh *Shard) decode(r *reader) {
	sh.Key = r.shard()
	sh.Epoch = r.uint()
	sh.Owner = r.ref()
	sh.From = r.ref()
	sh.Why = Why(r.byte())
	sh.SID = r.string()
	sh.URL = r.string()
	sh.C = r.int()
	sh.Sessions = r.uint()
	sh.Parked = r.bool()
	sh.Intents = r.uint()
	sh.Planned = r.bool()
	sh.Pin = r.string()
	sh.PinWhy = Why(r.byte())
}
