package fsm

import (
	"sync/atomic"
	"time"
)

// What applying takes on a small machine, roughly. A log's size alone doesn't tell: a byte of new guilds takes several
// times as long as a byte of messages.
const (
	effortOfByte  = 8 * time.Nanosecond  // of an unpacked entry
	effortOfWrite = 4 * time.Microsecond // of an object to a cache
)

// effort estimates the time that the applied entries take. A clock would also count waits, and the cold caches of a
// processor that wakes for each entry, neither of which a replay has.
type effort struct {
	total  atomic.Int64
	writes uint64 // the caches' count after the last entry
}

// add counts an entry that has been applied to s.
func (e *effort) add(s *State, unpacked int) {
	before := e.writes
	e.writes = s.cacheWrites()
	written := e.writes - min(before, e.writes) // the count falls when a bot is removed
	e.total.Add(int64(unpacked)*int64(effortOfByte) + int64(written)*int64(effortOfWrite))
}

func (s *State) cacheWrites() (sum uint64) {
	for _, b := range s.bots {
		sum += b.cache.Writes()
	}
	return sum
}

// Effort estimates how long it would take to apply again all entries that this machine has applied. It never falls.
func (m *Machine) Effort() time.Duration { return time.Duration(m.effort.total.Load()) }
