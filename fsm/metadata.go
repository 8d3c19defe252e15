package fsm

import (
	"encoding/json"

	"github.com/botnode/botnode/cache"
)

// Metadata is the part of the state that snapshots and digests encode whole: nodes, handlers, certificates and tokens,
// and each bot's configuration, shards, locks and clients. Journals, key-value items, caches, interactions, answers,
// arrivals and fragments are too large for that, and are written item by item.

func (s *State) wireMetadata(x codec) {
	x.string(&s.ClusterID)
	x.uint(&s.Generation)
	x.uint(&s.Rules)
	for id := range x.counted(sortedNames(s.nodes), 7) {
		x.string(&id)
		n := x.orNew(s.nodes[id])
		n.wire(x)
		x.put(s.nodes, id, n)
	}
	for process := range x.counted(s.registeredProcesses(), 3) {
		x.ref(&process)
		handlers := s.handlers[process].list()
		wireBotHandlers(x, &handlers)
		if x.isReading() {
			s.handlers[process] = newHandlersByBot(handlers)
		}
	}
	for b := range x.counted(sortedValues(s.bots), 21) {
		if x.isReading() {
			b = newBot("")
		}
		b.wireMetadata(x)
		x.put(s.bots, b.Name, b)
	}
	s.wireExtensions(x)
}

func (n *Node) wire(x codec) {
	x.uint(&n.Inc)
	x.bool(&n.Up)
	x.bool(&n.Draining)
	x.bool(&n.Enlisted)
	x.uint(&n.Weight)
	x.uint(&n.MaxShards)
}

func (b *Bot) wireMetadata(x codec) {
	x.string(&b.Name)
	config := b.Config.encode()
	x.bytes(&config)
	if x.isReading() {
		err := json.Unmarshal(config, &b.Config)
		x.require(err == nil, "configuration is not valid JSON")
	}
	x.uint(&b.ConfigRev)
	x.uint(&b.Layout)
	x.uint(&b.LastPos)
	b.Budget.wire(x)
	x.uint(&b.GapCount)
	x.uint(&b.kv.rev)
	// The retained entries aren't hashed one by one. Their first position and their weight are written here so that the
	// digest covers them. What is read for the two is dropped.
	x.uint(new(b.RetainedFirst()))
	x.int(new(b.journal.bytes))
	x.uint(&b.InterestsRev)
	interests := b.interests.list()
	wireInterests(x, &interests)
	if x.isReading() {
		b.interests = newHandlerTable(interests)
	}
	b.wirePermitsShardsGaps(x)
	for request := range x.list(&b.kv.recent, 4) {
		x.uint(&request.id)
		x.uint(&request.version)
		x.bool(&request.conflict)
		x.bool(&request.refused)
	}
	b.wireTicksLocksPresences(x)
	x.uint(&b.Sweeps)
	x.uint(&b.PinRev)
	b.wireClients(x)
	if x.isReading() {
		policies, err := b.Config.Policies()
		x.require(err == nil, "invalid cache policy")
		b.cache = cache.New(policies)
	}
}

func (b *Bot) wirePermitsShardsGaps(x codec) {
	for key, p := range x.entries(&b.permits, 6) {
		x.uint(key)
		x.shard(&p.Shard)
		x.uint(&p.Epoch)
		x.uint(&p.Ask)
		x.bool(&p.Held)
	}
	for sh := range x.counted(b.sortedShards(), 17) {
		if x.isReading() {
			sh = &Shard{pending: newTree[uint64, *Entry]()}
		}
		sh.wire(x)
		x.put(b.shards, sh.Key, sh)
	}
	for gap := range x.list(&b.Gaps, 6) {
		x.shard(&gap.Shard)
		x.string(&gap.Kind)
		x.int(&gap.From)
		x.int(&gap.To)
		x.int(&gap.At)
	}
}

// wireTicksLocksPresences stores schedules, locks and presences.
func (b *Bot) wireTicksLocksPresences(x codec) {
	for name, due := range x.entries(&b.ticks, 2) {
		x.string(name)
		x.int(due)
	}
	x.uint(&b.fence)
	for name, lock := range x.entries(&b.locks, 4) {
		x.string(name)
		x.ref(&lock.Holder)
		x.uint(&lock.Fence)
	}
	x.uint(&b.presenceRev)
	for shard, p := range x.entries(&b.presences, 3) {
		x.uint(shard)
		x.bytes(&p.raw)
		x.uint(&p.rev)
	}
}

func (sh *Shard) wire(x codec) {
	x.shard(&sh.Key)
	x.uint(&sh.Epoch)
	x.ref(&sh.Owner)
	x.ref(&sh.From)
	x.byte(&sh.Why)
	x.string(&sh.SID)
	x.string(&sh.URL)
	x.int(&sh.C)
	x.uint(&sh.Sessions)
	x.bool(&sh.Parked)
	x.uint(&sh.Intents)
	x.bool(&sh.Planned)
	x.string(&sh.Pin)
	x.byte(&sh.PinWhy)
}
