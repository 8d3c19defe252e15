package fsm

import (
	"iter"
	"maps"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/botnode/botnode/internal/base/bigbuf"
)

const (
	// FragmentsFrom is the size from which an Events command is proposed in fragments.
	FragmentsFrom = 2 << 20
	// fragmentBytes is small enough for a fragment to fit the buffers that ordinary batches reuse.
	fragmentBytes = 2*MaxBatch - 4096
)

// Fragment carries a piece of a large Events command. A command of 25 MB in one entry of the log would hold up all
// other shards while each node stores and unpacks it.
//
// Guard: the epoch is in force, the session is the shard's, the shard's C is below Last, and the fragment begins a
// command or follows the stored fragments. Effect: the fragment is stored. A first fragment replaces the stored
// fragments of another command. The last fragment applies the whole command, under that command's guard, and returns
// its result.
type Fragment struct {
	Bot     string
	Shard   ShardKey
	Epoch   uint64
	SID     string
	Session uint64
	Last    int64  // the last event's S
	Sum     Digest // hash that identifies the whole command
	Size    uint64 // length of the whole command
	At      uint64 // offset of Data in the whole command
	Data    []byte
}

// Fragments cuts an Events command into fragments; encoded is its encoding.
func Fragments(c *Events, encoded []byte) iter.Seq[*Fragment] {
	return func(yield func(*Fragment) bool) {
		p := Fragment{
			Bot: c.Bot, Shard: c.Shard, Epoch: c.Epoch, SID: c.SID, Session: c.Session, Last: c.Evs[len(c.Evs)-1].S,
			Sum: Digest(xxh3.Hash128(encoded)), Size: uint64(len(encoded)),
		}
		for p.Data = range slices.Chunk(encoded, fragmentBytes) {
			if !yield(new(p)) {
				return
			}
			p.At += uint64(len(p.Data))
		}
	}
}

func (c *Fragment) wire(x codec) {
	x.string(&c.Bot)
	x.shard(&c.Shard)
	x.string(&c.SID)
	x.int(&c.Last)
	x.uint(&c.Epoch)
	x.uint(&c.Session)
	x.uint(&c.Sum.Hi)
	x.uint(&c.Sum.Lo)
	x.uint(&c.Size)
	x.uint(&c.At)
	x.bytes(&c.Data)
}

func (c *Fragment) end() uint64 { return c.At + uint64(len(c.Data)) }

func (c *Fragment) apply(s *State) Result {
	b, sh, res := s.shard(c.Bot, c.Shard)
	if sh == nil {
		return res
	}
	if !sh.inForce(c.Epoch) || !sh.hasSession(s, c.SID, c.Session) {
		return sh.fenced()
	}
	if len(c.Data) == 0 || c.Size > MaxCommand || c.At > c.Size || c.end() > c.Size {
		return refused("a large event batch was sent in parts, and one part has an invalid offset or size")
	}
	have := b.fragments[c.Shard]
	if have.Sum != c.Sum || have.Size != c.Size || have.Epoch != c.Epoch {
		have = Fragment{Bot: c.Bot, Shard: c.Shard, Epoch: c.Epoch, Sum: c.Sum, Size: c.Size}
	}
	switch {
	case c.Last <= sh.C, c.end() <= have.end():
		return Result{Code: Old, C: sh.C, Epoch: sh.Epoch}
	case c.At != have.end():
		return Result{Code: Conflict, Msg: "a large event batch was sent in parts, and earlier parts are missing"}
	}
	have.Data = append(bigbuf.Grow(have.Data, int(c.Size-c.At)), c.Data...)
	if have.end() < c.Size {
		b.fragments[c.Shard] = have
		return sh.ok()
	}
	return have.applyWhole(s) // Events drops the fragments if it takes effect
}

// applyWhole applies the reassembled command.
func (c *Fragment) applyWhole(s *State) Result {
	generation, cmd, err := Decode(c.Data)
	if e, ok := cmd.(*Events); err != nil || !ok || e.Bot != c.Bot || e.Shard != c.Shard {
		return Result{Code: Malformed, Msg: "a large event batch was sent in parts, " +
			"but the joined parts aren't a valid batch for this shard"}
	}
	return s.applyParsed(parsed{generation: generation, cmd: cmd})
}

// fragments holds each shard's incomplete command, as a single Fragment. Bytes are only appended, so a
// capture can share them.
type fragments map[ShardKey]Fragment

// drop forgets the incomplete commands that will never be completed: that of the shard of, which has moved on without
// it, and those whose owner has been replaced.
func (all fragments) drop(of ShardKey, shards map[ShardKey]*Shard) {
	maps.DeleteFunc(all, func(k ShardKey, p Fragment) bool {
		sh := shards[k]
		return k == of || sh == nil || !sh.inForce(p.Epoch)
	})
}

// digest returns the digest of the incomplete commands. It leaves their bytes out, because Fragment.Sum stands for
// them.
func (all fragments) digest() (sum Digest) {
	for _, p := range all {
		var w writer
		w.byte('p')
		p.At = p.end()
		p.Data = nil
		p.wire(writing(&w))
		sum.add(w.hash())
	}
	return sum
}

func (all fragments) write(w *sectionWriter) {
	if len(all) == 0 {
		return
	}
	w.section(sectionFragments)
	for _, k := range sortedKeys(all, ShardKey.compare) {
		p := all[k]
		w.item(p.wire)
	}
	w.end()
}

// loadFragments restores an incomplete command from a snapshot.
func (s *State) loadFragments(r *reader) error {
	var p Fragment
	p.wire(reading(r))
	b := s.bots[p.Bot]
	if b == nil || p.At != 0 {
		r.fail("a partly received batch of events refers to an unknown bot, or lacks its first part")
		return r.err
	}
	b.fragments[p.Shard] = p
	return nil
}
