package fsm

import (
	"crypto/sha256"
	"slices"
)

// A node may propose a handler's commit while earlier commits on the same keys are still on their way. Such commits
// form a chain. A later link can't name the version that it has read, because the state assigns that version only when
// it applies the predecessor. So the link names the content instead. docs/design/store.md gives the reasons.

// RulesChains are the first rules under which a Done may be a link of a chain.
const RulesChains = 12

// RunID names one handler's work on one entry.
type RunID struct {
	Shard   ShardKey
	Pos     uint64
	Handler string
}

// KVContent is a key that a handler has read, and the ContentSum of what the key must hold at the commit.
type KVContent struct {
	Key string
	Sum [sha256.Size]byte
}

// ContentSum hashes what a key holds. Users may choose the values, so the hash has to resist collisions.
func ContentSum(exists bool, value []byte, expires int64) (sum [sha256.Size]byte) {
	var head writer
	head.bool(exists)
	head.int(expires)
	hash := sha256.New()
	hash.Write(head.b)
	hash.Write(value)
	hash.Sum(sum[:0])
	return sum
}

// Link has the conditions of a Done that was proposed before its predecessors were applied.
type Link struct {
	// After are the predecessors, which must all be finished. That keeps a chain in order if a proposal is lost.
	After []RunID
	// Reads are the reads of keys that a predecessor uses. A finished predecessor may have been refused and run again,
	// or another node may have written the key since. So only these checks show that the reads are current.
	Reads []KVContent
	// Claim, if set, is a key for which the run waits. The Done then commits nothing, and only makes a KeyClaim.
	Claim string
}

// IsZero reports whether the link has no conditions.
func (l *Link) IsZero() bool { return len(l.After)+len(l.Reads)+len(l.Claim) == 0 }

func (l *Link) wire(x codec) {
	for run := range x.list(&l.After, 4) {
		x.shard(&run.Shard)
		x.uint(&run.Pos)
		x.string(&run.Handler)
	}
	for read := range x.list(&l.Reads, 2+sha256.Size) {
		x.string(&read.Key)
		x.hash(&read.Sum)
	}
	x.string(&l.Claim)
	x.require(!l.IsZero(), "a link of a chain of commits must name a predecessor or a key")
}

// unfinished returns a run's entry, or nil if the run's handler has left it.
func (b *Bot) unfinished(run RunID) *Entry {
	if e, pending := b.Entry(run.Shard, run.Pos); pending && slices.Contains(e.Handlers, run.Handler) {
		return e
	}
	return nil
}

// predecessorsFinished reports whether all of a link's predecessors are finished.
func (b *Bot) predecessorsFinished(l *Link) bool {
	return !slices.ContainsFunc(l.After, func(run RunID) bool { return b.unfinished(run) != nil })
}

// contentsCurrent reports whether every key holds what a link has read. If not, it returns a key that doesn't.
func (b *Bot) contentsCurrent(l *Link) (key string, ok bool) {
	for _, read := range l.Reads {
		item, exists := b.KVGet(read.Key)
		if ContentSum(exists, item.Value, item.Expires) != read.Sum {
			return read.Key, false
		}
	}
	return "", true
}
