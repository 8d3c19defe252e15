package fsm

import "sync/atomic"

// The time that applying takes on a small machine, roughly, in nanoseconds. The size of a log alone doesn't tell how
// long it takes to replay: a byte of new guilds takes several times as long as a byte of messages.
const (
	effortOfByte  = 8    // for each byte of an unpacked entry
	effortOfWrite = 4000 // for each object that is written to a cache
	// effortOfCopiedByte is for each byte of a file that a patch copies. A patch that inserts one word near the
	// beginning of a file has a few bytes, but shifts the whole file.
	effortOfCopiedByte = 1
)

// effort estimates how long it would take to replay the applied entries, from their sizes, their writes to the
// caches and their patches of files. Measuring with a clock would give too much. A clock would also count waits, and
// the time that a processor which wakes for each entry needs to fill its own caches again. A replay has neither.
type effort struct {
	total  atomic.Int64
	writes uint64 // the caches' count after the last entry
}

// add counts an entry that has been applied to s.
func (e *effort) add(s *State, unpacked int) {
	before := e.writes
	e.writes = s.cacheWrites()
	written := e.writes - min(before, e.writes) // the count falls when a bot is removed
	e.total.Add(int64(unpacked)*effortOfByte + int64(written)*effortOfWrite + s.copiedBytes*effortOfCopiedByte)
}

func (s *State) cacheWrites() (sum uint64) {
	for _, b := range s.bots {
		sum += b.cache.Writes()
	}
	return sum
}

// Effort estimates how many nanoseconds it would take to apply again all entries that this machine has applied. The
// value never falls.
func (m *Machine) Effort() int64 { return m.effort.total.Load() }
