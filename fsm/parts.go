package fsm

import (
	"iter"
	"maps"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/botnode/botnode/internal/bigbuf"
)

const (
	// PartsFrom is the size from which an Events command is proposed in parts.
	PartsFrom = 2 << 20
	// partBytes is so little that a part fits the buffers which ordinary batches reuse.
	partBytes = 2*MaxBatch - 4096
)

// Part carries a piece of a large Events command. As one entry of the log, 25 MB would hold up all
// other shards while each node stores and unpacks it.
//
// Guard: the epoch is in force, the session is the shard's, C < Last, and the part is a command's first
// one or follows those that are there.
// Effect: it is kept; a first part replaces those of another command. With the last one the command is
// applied, under its own guard, and gives the result.
type Part struct {
	Bot     string
	Shard   ShardKey
	Epoch   uint64
	SID     string
	Session uint64
	Last    int64  // the last event's S
	Sum     Digest // of the whole command, which it names
	Size    uint64 // of the whole command
	At      uint64
	Data    []byte
}

// Parts cuts an Events command into parts; encoded is what Encode has made of it.
func Parts(c *Events, encoded []byte) iter.Seq[*Part] {
	return func(yield func(*Part) bool) {
		p := Part{
			Bot: c.Bot, Shard: c.Shard, Epoch: c.Epoch, SID: c.SID, Session: c.Session, Last: c.Evs[len(c.Evs)-1].S,
			Sum: Digest(xxh3.Hash128(encoded)), Size: uint64(len(encoded)),
		}
		for p.Data = range slices.Chunk(encoded, partBytes) {
			if !yield(new(p)) {
				return
			}
			p.At += uint64(len(p.Data))
		}
	}
}

// Kind implements Command.
func (*Part) Kind() Kind { return KindPart }

func (c *Part) encode(w *writer) {
	w.string(c.Bot)
	w.shard(c.Shard)
	w.string(c.SID)
	w.int(c.Last)
	for _, n := range [...]uint64{c.Epoch, c.Session, c.Sum.Hi, c.Sum.Lo, c.Size, c.At} {
		w.uint(n)
	}
	w.bytes(c.Data)
}

func (c *Part) decode(r *reader) {
	c.Bot, c.Shard, c.SID, c.Last, c.Epoch, c.Session = r.string(), r.shard(), r.string(), r.int(), r.uint(), r.uint()
	c.Sum.Hi, c.Sum.Lo, c.Size, c.At, c.Data = r.uint(), r.uint(), r.uint(), r.uint(), r.bytes()
}

func (c *Part) end() uint64 { return c.At + uint64(len(c.Data)) }

func (c *Part) apply(s *State) Result {
	b, sh, res := s.shard(c.Bot, c.Shard)
	if sh == nil {
		return res
	}
	if !sh.inForce(c.Epoch) || !sh.has(s, c.SID, c.Session) {
		return sh.fenced()
	}
	if len(c.Data) == 0 || c.Size > MaxCommand || c.At > c.Size || c.end() > c.Size {
		return refused("a part outside of its command")
	}
	have := b.parts[c.Shard]
	if have.Sum != c.Sum || have.Size != c.Size || have.Epoch != c.Epoch {
		have = Part{Bot: c.Bot, Shard: c.Shard, Epoch: c.Epoch, Sum: c.Sum, Size: c.Size}
	}
	switch {
	case c.Last <= sh.C, c.end() <= have.end():
		return Result{Code: Old, C: sh.C, Epoch: sh.Epoch}
	case c.At != have.end():
		return Result{Code: Conflict, Msg: "the parts before this one aren't there"}
	}
	have.Data = append(bigbuf.Grow(have.Data, int(c.Size-c.At)), c.Data...)
	if have.end() < c.Size {
		b.parts[c.Shard] = have
		return sh.ok()
	}
	return have.applyWhole(s) // if it has an effect, that drops the parts
}

// applyWhole applies the command that parts have made.
func (c *Part) applyWhole(s *State) Result {
	generation, cmd, err := Decode(c.Data)
	if e, ok := cmd.(*Events); err != nil || !ok || e.Bot != c.Bot || e.Shard != c.Shard {
		return Result{Code: Malformed, Msg: "the parts make no batch of their shard's events"}
	}
	return s.judge(parsed{generation: generation, cmd: cmd})
}

// parts holds the beginning of one command for each shard, as a single Part. Bytes are only appended
// to it, so a capture can share them.
type parts map[ShardKey]Part

// drop forgets what nobody will complete: the parts of a shard that has gone on without them, and
// those of owners that were replaced.
func (all parts) drop(of ShardKey, shards map[ShardKey]*Shard) {
	maps.DeleteFunc(all, func(k ShardKey, p Part) bool {
		sh := shards[k]
		return k == of || sh == nil || !sh.inForce(p.Epoch)
	})
}

// digest leaves the bytes out: Sum stands for them.
func (all parts) digest() (sum Digest) {
	for _, p := range all {
		var w writer
		w.byte('p')
		p.At, p.Data = p.end(), nil
		p.encode(&w)
		sum.add(w.hash())
	}
	return sum
}

func (all parts) write(w *sectionWriter) {
	if len(all) == 0 {
		return
	}
	w.section(sectionParts)
	for _, k := range sortedKeys(all, ShardKey.compare) {
		p := all[k]
		w.item(p.encode)
	}
	w.end()
}

// loadParts puts back the beginning of a command that a snapshot has.
func (s *State) loadParts(r *reader) error {
	var p Part
	p.decode(r)
	b := s.bots[p.Bot]
	if b == nil || p.At != 0 {
		r.fail("parts of no bot, or without their beginning")
		return r.err
	}
	b.parts[p.Shard] = p
	return nil
}
