package fsm

import (
	"maps"

	"github.com/botnode/botnode/cache"
)

// A snapshot is the magic and the format's version, then a compressed stream of sections. A section is an id,
// length-prefixed chunks, and a length of 0. The last section holds the checksum of all sections before it.
const snapshotMagic = "BNSNAP\x00"

// The formats of a snapshot. They differ only in how the caches' objects are stored.
const (
	formatJSON   byte = 1
	formatPacked byte = 2
)

// rulesPackedSnapshots are the first rules under which every node reads formatPacked.
const rulesPackedSnapshots = 7

// The sections of a snapshot. The head has the index, the digest and the
// metadata; then, for every bot, the others in this order.
const (
	sectionHead     byte = 1
	sectionPending  byte = 2
	sectionRetained byte = 3
	sectionDead     byte = 4
	sectionKV       byte = 5
	sectionCache    byte = 6
	// The next six are left out where they would be empty.
	sectionInteractions byte = 7
	sectionArrivals     byte = 8
	sectionFragments    byte = 9
	sectionCheckpoints  byte = 10 // after the caches
	sectionFiles        byte = 11
	sectionErrors       byte = 12
	sectionEnd          byte = 0xff
)

// Sizes of the chunks of a snapshot, in bytes.
const (
	// maxChunk bounds a chunk. An entry's Raw and Before are at most maxEntry each.
	maxChunk = 2*maxEntry + 1<<20
	// streamChunk is the size of the chunks that a stream is cut into.
	streamChunk = 1 << 20
)

// savedItem is an item of a bot's key-value store in a snapshot.
type savedItem struct {
	bot, key string
	KVItem
}

func (item *savedItem) wire(x codec) {
	x.string(&item.bot)
	x.string(&item.key)
	x.uint(&item.Version)
	x.bytes(&item.Value)
	x.int(&item.Expires)
}

// Capture is a state at one moment. It shares memory with the live state, which copies on write.
type Capture struct {
	format     byte
	rules      uint64
	index      uint64
	generation uint64
	digest     Digest
	counts     Counts
	metadata   []byte
	bots       []botCapture
	staleFiles bool
	ownFiles   []OwnFiles
}

// botCapture is one bot's part of a Capture.
type botCapture struct {
	name     string
	pending  []pendingTree // by shard
	retained pendingTree
	dead     tree[uint64, *DeadLetter]
	items    tree[string, KVItem]
	cache    *cache.Capture

	interactions interactionTree
	answers      tree[string, storedAnswer]
	arrivals     []arrival
	fragments    fragments
	frozen       []*cache.Cache // see frozenCaches
	files        filesCapture
	errors       botErrors
}

// capture returns the state as it is now, for a snapshot. That costs little time, because trees and caches are captured
// by reference.
func (s *State) capture(index uint64) *Capture {
	var w writer
	s.wireMetadata(writing(&w))
	c := &Capture{index: index, generation: s.Generation, digest: s.Digest(), counts: s.Counts(), metadata: w.b}
	c.format = formatJSON
	c.rules = s.Rules
	c.ownFiles = s.OwnFiles()
	for _, name := range s.BotNames() {
		b := s.bots[name]
		bc := botCapture{
			name:     b.Name,
			retained: b.journal.retained.Copy(),
			dead:     b.journal.dead.Copy(),
			items:    b.kv.items.Copy(),
			cache:    b.cache.Capture(),

			interactions: b.interactions.order.Copy(),
			answers:      b.answers.byName.Copy(),
			arrivals:     b.arrivals.capture(),
			fragments:    maps.Clone(b.fragments),
			frozen:       b.frozenCaches(),
			files:        b.captureFiles(),
			errors:       b.errors,
		}
		for _, sh := range b.sortedShards() {
			bc.pending = append(bc.pending, sh.pending.Copy())
		}
		c.bots = append(c.bots, bc)
		c.staleFiles = c.staleFiles || b.Files.Unreplicated != ""
	}
	return c
}

// Pack makes WriteTo use the packed format if the captured rules allow it. It is meant for a node's own snapshots.
// Backups aren't packed, because an older version must be able to read a backup to its end before it can report that
// the backup's rules are too new.
func (c *Capture) Pack() {
	if c.rules >= rulesPackedSnapshots {
		c.format = formatPacked
	}
}

// Index returns the index of the last command in the captured state.
func (c *Capture) Index() uint64 { return c.index }

// Digest returns the digest of the captured state.
func (c *Capture) Digest() Digest { return c.digest }

// HasStaleFiles reports whether a worker had newer files than the captured ones, which weren't replicated.
func (c *Capture) HasStaleFiles() bool { return c.staleFiles }

// Release frees the captured caches. A running WriteTo still finishes; a later one fails.
func (c *Capture) Release() {
	for _, b := range c.bots {
		b.cache.Release()
	}
}
