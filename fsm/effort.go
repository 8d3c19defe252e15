package fsm

import "sync/atomic"

// What applying takes on a small machine, roughly, in nanoseconds. A log's size alone doesn't tell: a byte of new
// guilds takes several times as long as a byte of messages.
const (
	effortOfByte  = 8    // of an unpacked entry
	effortOfWrite = 4000 // of an object to a cache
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
	e.total.Add(int64(unpacked)*effortOfByte + int64(written)*effortOfWrite)
}

func (s *State) cacheWrites() (sum uint64) {
	for _, b := range s.bots {
		sum += b.cache.Writes()
	}
	return sum
}

// Effort estimates the nanoseconds that all entries which this machine has applied would take again. It never falls.
func (m *Machine) Effort() int64 { return m.effort.total.Load() }
