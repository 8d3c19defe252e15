package fsm

import (
	"cmp"
	"slices"
)

// DefaultRetainMS is how long the content of an event is kept at most, unless the configuration says otherwise.
const DefaultRetainMS = 30 * 24 * 60 * 60 * 1000

// RetainOff is the Config.RetainMS that sets no bound in time.
const RetainOff = -1

// RetainTime returns how many milliseconds events are kept at most, and whether there is such a bound.
func (c *Config) RetainTime() (ms int64, bounded bool) {
	return cmp.Or(c.RetainMS, DefaultRetainMS), c.RetainMS >= 0
}

const (
	// maxErasures bounds the erasures that wait for a node.
	maxErasures = 10_000
	// keptErasures is how many completed erasures stay on record, for the clients that wait to read their counts.
	keptErasures = 32
)

// Erasure is an operator's order to forget a user or a guild.
type Erasure struct {
	N uint64 // the erasure's number
	// Subject becomes zero once all nodes have erased their own data. Until then it stays, for the nodes that are down.
	Subject
	// Events, DeadLetters and Messages count the objects of each kind that were erased, or lost a quote of the subject.
	Events, DeadLetters, Messages uint64
}

// erasures are the cluster's erasures, and how far each node has followed them.
type erasures struct {
	last    uint64 // the newest number
	list    []Erasure
	through map[string]uint64 // for each node, the number up to which it has carried out the erasures
}

// Erase removes a subject's data from the finished events, dead letters, answers and cached messages of all bots.
//
// Guard: N is the next number, so a late repeat doesn't erase what came afterwards. Effect: a scan of each bot's state
// begins, which Sweep commands carry out in steps. Then each node erases the data on its own disk, and reports that
// with Erased.
type Erase struct {
	N uint64
	Subject
	At int64 // Unix milliseconds; it has to be 0 before RulesBackupFacts
}

func (c *Erase) wire(x codec) {
	x.uint(&c.N)
	c.Subject.wire(x)
	if x.hasMore(c.At != 0) {
		x.int(&c.At)
	}
}

func (c *Erase) apply(s *State) Result {
	x := &s.erasures
	switch {
	case c.At != 0 && !s.hasRules(RulesBackupFacts):
		return needsRules(RulesBackupFacts)
	case (c.User == 0) == (c.Guild == 0):
		return refused("specify either a user or a guild")
	case c.N != x.last+1:
		return Result{Code: Conflict, Version: x.last, Msg: "another request to erase data was started concurrently"}
	case len(x.list) >= maxErasures:
		return refused("too many requests to erase data are waiting for a node that is down: " +
			"start that node, or remove it")
	}
	x.last = c.N
	s.backups.ErasedAt = max(s.backups.ErasedAt, c.At)
	x.list = append(x.list, Erasure{N: c.N, Subject: c.Subject})
	for _, b := range s.bots {
		b.scans = append(b.scans, scan{n: c.N, Subject: c.Subject})
	}
	return Result{Version: c.N}
}

// Erased says that a node has carried out the erasures up to N on its own data. If Node is "", the command says that
// all members have done so, and the state forgets whom those erasures were about.
//
// Guard: the scans of those erasures have ended, and N is above the number that is recorded for the node.
type Erased struct {
	Node string
	N    uint64
}

func (c *Erased) wire(x codec) {
	x.string(&c.Node)
	x.uint(&c.N)
}

func (c *Erased) apply(s *State) Result {
	x := &s.erasures
	switch {
	case c.N > s.Scanned():
		return refused("the data is still being erased from the replicated state")
	case c.N <= x.through[c.Node]:
		return Result{Code: Old}
	}
	x.through[c.Node] = c.N
	if c.Node != "" {
		return Result{}
	}
	for i := range x.list {
		if x.list[i].N <= c.N {
			x.list[i].Subject = Subject{}
		}
	}
	x.list = slices.DeleteFunc(x.list, func(e Erasure) bool { return e.N+keptErasures <= c.N })
	return Result{}
}

// ExpireEvents removes a bot's events, dead letters, answers and cached messages that are older than Before. Consumers
// lose such events even if they haven't finished them. Handlers keep their unfinished events.
//
// Guard: no earlier ExpireEvents is under way. A late repeat is harmless, because it removes only what is even older.
// Effect: a scan of the bot's state begins.
type ExpireEvents struct {
	Bot    string
	Before int64 // Unix milliseconds
}

func (c *ExpireEvents) wire(x codec) {
	x.string(&c.Bot)
	x.int(&c.Before)
}

func (c *ExpireEvents) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	if _, bounded := b.Config.RetainTime(); !bounded || b.Expiring() {
		return Result{Code: Old}
	}
	b.skipOlder(c.Before)
	b.scans = append(b.scans, scan{before: c.Before})
	return Result{}
}

// skipOlder gives up the events that have waited for a consumer since before a time. The bound on the age of waiting
// events (Config.CatchUpMS) doesn't do that reliably, because it is checked only when a new event comes.
func (b *Bot) skipOlder(before int64) {
	if len(b.consumers.checkpoints) == 0 {
		return
	}
	first := b.consumers.checkpoints[0].pos
	last := first
	for e := range b.RetainedFrom(first + 1) {
		if e.At >= before {
			break
		}
		last = e.Pos
	}
	if last > first {
		b.skipTo(last, before)
	}
}

// Expiring reports whether an ExpireEvents is under way.
func (b *Bot) Expiring() bool {
	return slices.ContainsFunc(b.scans, func(sc scan) bool { return sc.n == 0 })
}

// LastErasure returns the number of the newest erasure, 0 if there was none.
func (s *State) LastErasure() uint64 { return s.erasures.last }

// Scanned returns the number up to which the erasures have ended in the replicated state.
func (s *State) Scanned() uint64 {
	n := s.erasures.last
	for _, b := range s.bots {
		if i := slices.IndexFunc(b.scans, func(sc scan) bool { return sc.n != 0 }); i >= 0 {
			n = min(n, b.scans[i].n-1)
		}
	}
	return n
}

// ErasedBy returns the number up to which a node has carried out the erasures. For the node "", it returns the number
// up to which all nodes have.
func (s *State) ErasedBy(node string) uint64 {
	return max(s.erasures.through[node], s.erasures.through[""])
}

// Erasures returns a copy of the erasures that are on record, the oldest first.
func (s *State) Erasures() []Erasure { return slices.Clone(s.erasures.list) }

// erasure returns the record in which a scan counts what it erases. An expiry has no record, so it gets a temporary
// one.
func (s *State) erasure(n uint64) *Erasure {
	list := s.erasures.list
	if i := slices.IndexFunc(list, func(e Erasure) bool { return e.N == n }); i >= 0 {
		return &list[i]
	}
	return new(Erasure)
}
