package fsm

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/botnode/botnode/discord"
)

// ShardList names some or all of a program's shards. The program chooses their total, which needn't be the bot's number
// of shards at Discord. The zero value stands for all guilds.
type ShardList struct {
	Total int
	IDs   []int // ascending; never changed in place
}

// NewShardList returns the list of the given shards, which may be in any order.
func NewShardList(ids []int, total int) (ShardList, error) {
	l := ShardList{Total: total, IDs: slices.Compact(slices.Sorted(slices.Values(ids)))}
	if !l.isValid() {
		return ShardList{}, errors.New("a list of shards needs a total from 1 to 65536, and shards below that total")
	}
	return l, nil
}

func (l ShardList) isValid() bool {
	if len(l.IDs) == 0 || l.Total > MaxShards {
		return false
	}
	return l.IDs[0] >= 0 && l.IDs[len(l.IDs)-1] < l.Total
}

// IsZero reports whether the list is the zero value.
func (l ShardList) IsZero() bool { return l.Total == 0 }

// orAll returns the list, or for the zero value the only shard of one.
func (l ShardList) orAll() ShardList {
	if l.IsZero() {
		return ShardList{Total: 1, IDs: []int{0}}
	}
	return l
}

// HasShard reports whether the list has the shard with an id.
func (l ShardList) HasShard(id int) bool {
	_, found := slices.BinarySearch(l.IDs, id)
	return found
}

// HasGuild reports whether a shard of the list gets a guild's events. Direct messages have the guild 0.
func (l ShardList) HasGuild(guild discord.Snowflake) bool {
	return l.IsZero() || l.HasShard(discord.ShardOf(guild, l.Total))
}

// Overlaps reports whether a guild could belong to both lists. The shards i of n and j of m share guilds if i and j
// leave the same remainder when they are divided by the greatest common divisor of n and m.
func (l ShardList) Overlaps(other ShardList) bool {
	if l.IsZero() || other.IsZero() {
		return true
	}
	divisor := greatestCommonDivisor(l.Total, other.Total)
	remainders := l.remainders(divisor)
	return slices.ContainsFunc(other.IDs, func(id int) bool { return remainders[id%divisor] })
}

// isWithin reports whether each guild of the list belongs to the other list too.
func (l ShardList) isWithin(other ShardList) bool {
	l = l.orAll()
	divisor := greatestCommonDivisor(l.Total, other.Total)
	remainders := l.remainders(divisor)
	for id := range other.Total {
		if remainders[id%divisor] && !other.HasShard(id) {
			return false
		}
	}
	return true
}

func (l ShardList) remainders(divisor int) []bool {
	found := make([]bool, divisor)
	for _, id := range l.IDs {
		found[id%divisor] = true
	}
	return found
}

func greatestCommonDivisor(a, b int) int {
	if b == 0 {
		return a
	}
	return greatestCommonDivisor(b, a%b)
}

// With returns the shards that are in either of two lists of the same total. l may be the zero value, which here counts
// as an empty list.
func (l ShardList) With(other ShardList) ShardList {
	both := slices.Concat(l.IDs, other.IDs)
	slices.Sort(both)
	return ShardList{Total: other.Total, IDs: slices.Compact(both)}
}

// Others returns the shards of the same total that the list lacks. The result has no ids if the list lacks none.
func (l ShardList) Others() ShardList {
	others := ShardList{Total: l.Total}
	for id := range l.Total {
		if !l.HasShard(id) {
			others.IDs = append(others.IDs, id)
		}
	}
	return others
}

// String returns the shards without their total, such as "0-2,5".
func (l ShardList) String() string {
	var ranges []string
	for ids := l.IDs; len(ids) > 0; {
		length := 1
		for length < len(ids) && ids[length] == ids[0]+length {
			length++
		}
		if length == 1 {
			ranges = append(ranges, strconv.Itoa(ids[0]))
		} else {
			ranges = append(ranges, fmt.Sprintf("%d-%d", ids[0], ids[length-1]))
		}
		ids = ids[length:]
	}
	return strings.Join(ranges, ",")
}

func (l *ShardList) wire(x codec) {
	x.int(&l.Total)
	for id := range x.list(&l.IDs, 1) {
		x.int(id)
	}
	isAscending := true
	for i := 1; i < len(l.IDs); i++ {
		isAscending = isAscending && l.IDs[i-1] < l.IDs[i]
	}
	isZero := l.IsZero() && l.IDs == nil
	x.require(isZero || isAscending && l.isValid(), "invalid list of shards")
}
