package fsm

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/botnode/botnode/discord"
)

// maxDistinct is the number up to which a Distinct is exact.
const maxDistinct = 256

// Distinct counts different ids in bounded space, by adaptive sampling. It stores the ids' hashes, and whenever it is
// full, it halves the share of hashes that it stores. Unlike HyperLogLog, it is exact for small counts, and an id can
// be taken out again. A Distinct is immutable.
type Distinct struct {
	level  uint8    // only hashes that end in this many zero bits are stored
	hashes []uint32 // sorted
}

// DistinctOf returns a Distinct that counts one id, or none if id is 0.
func DistinctOf(id discord.Snowflake) Distinct {
	if id == 0 {
		return Distinct{}
	}
	return Distinct{hashes: []uint32{hashID(id)}}
}

func hashID(id discord.Snowflake) uint32 {
	return uint32(xxh3.Hash(binary.BigEndian.AppendUint64(nil, uint64(id))))
}

// Count returns the number of ids.
func (d Distinct) Count() int { return len(d.hashes) << d.level }

// With returns d with the ids of more added. It allocates nothing for ids that are known already or aren't sampled, as
// most ids are in a flood of errors.
func (d Distinct) With(more Distinct) Distinct {
	for d.level < more.level {
		d = d.halved()
	}
	for _, h := range more.hashes {
		if i, known := slices.BinarySearch(d.hashes, h); !known && !d.leavesOut(h) {
			d.hashes = slices.Concat(d.hashes[:i], []uint32{h}, d.hashes[i:])
		}
		for len(d.hashes) > maxDistinct {
			d = d.halved()
		}
	}
	return d
}

func (d Distinct) leavesOut(hash uint32) bool { return bits.TrailingZeros32(hash) < int(d.level) }

func (d Distinct) halved() Distinct {
	d.level++
	d.hashes = slices.DeleteFunc(slices.Clone(d.hashes), d.leavesOut)
	return d
}

func (d Distinct) without(id discord.Snowflake) Distinct {
	if i := slices.Index(d.hashes, hashID(id)); i >= 0 {
		d.hashes = slices.Concat(d.hashes[:i], d.hashes[i+1:])
	}
	return d
}

func (d *Distinct) wire(x codec) {
	x.byte(&d.level)
	x.uints(&d.hashes)
}
