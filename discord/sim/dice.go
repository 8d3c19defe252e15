package sim

import (
	"fmt"
	"math/rand/v2"
	"time"
)

// decadeMS is the ten years from Discord's epoch on, in which varied ids lie.
const decadeMS = 10 * 365 * 24 * 3600 * 1000

// scramble is the finalizer of SplitMix64: each bit of x changes half of the result.
func scramble(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// scatter and unscatter use a Feistel network, which permutes the numbers of 2*halfBits bits. That is enough bits for
// decadeMS.
const (
	halfBits      = 20
	halfMask      = 1<<halfBits - 1
	feistelRounds = 4
)

func feistelRound(half, round uint64) uint64 { return scramble(half+(round+1)<<halfBits) & halfMask }

// scatter maps the numbers below decadeMS one to one onto the same range, in a random-looking order. If the network's
// result is outside the range, the network is applied again.
func scatter(n uint64) uint64 {
	for n %= decadeMS; ; {
		left := n >> halfBits
		right := n & halfMask
		for round := range uint64(feistelRounds) {
			left, right = right, left^feistelRound(right, round)
		}
		n = left<<halfBits | right
		if n < decadeMS {
			return n
		}
	}
}

// unscatter is the inverse of scatter.
func unscatter(n uint64) uint64 {
	for n %= decadeMS; ; {
		left := n >> halfBits
		right := n & halfMask
		for round := range uint64(feistelRounds) {
			left, right = right^feistelRound(left, feistelRounds-1-round), left
		}
		n = left<<halfBits | right
		if n < decadeMS {
			return n
		}
	}
}

// scatteredID returns an id of the decade; no two numbers share one. Below the time it has a worker, a process and a
// small increment, as Discord's have (reference.mdx, "Snowflakes").
func scatteredID(n uint64) ID { return ID(scatter(n)<<22 | scramble(n)&(3<<17|1<<12|63)) }

// dice draws the values of a varied world. The same seed gives the same values.
type dice struct{ *rand.Rand }

func newDice(seed uint64) dice { return dice{rand.New(rand.NewPCG(scramble(seed), seed))} }

// chance returns true with a probability of percent.
func (d dice) chance(percent int) bool { return d.IntN(100) < percent }

// between returns a random number from least to most, both included.
func (d dice) between(least, most int) int { return least + d.IntN(most-least+1) }

// id returns a random id of an object that the simulator doesn't model.
func (d dice) id() ID { return scatteredID(d.Uint64()) }

// hash returns a random hash of an image, such as an avatar.
func (d dice) hash() string { return fmt.Sprintf("%016x%016x", d.Uint64(), d.Uint64()) }

// name is three to five syllables.
func (d dice) name() string {
	const consonants, vowels = "bcdfghjklmnprstvwxyz", "aeiou"
	var name []byte
	for range d.between(3, 5) {
		name = append(name, consonants[d.IntN(len(consonants))], vowels[d.IntN(len(vowels))])
	}
	return string(name)
}

// text is prose of a length between the bounds.
func (d dice) text(least, most int) string { return prose(d.Uint64(), d.between(least, most)) }

// date is a moment of the decade, as Discord writes it.
func (d dice) date() string { return ts(time.UnixMilli(epochMS + d.Int64N(decadeMS))) }

// orNull returns s as a JSON string with a probability of percent, and null otherwise. s must need no escapes.
func (d dice) orNull(percent int, s string) string {
	if d.chance(percent) {
		return `"` + s + `"`
	}
	return "null"
}

// drawFrom picks an element of a list that isn't empty.
func drawFrom[T any](d dice, list []T) T { return list[d.IntN(len(list))] }
