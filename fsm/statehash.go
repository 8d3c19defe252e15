package fsm

import "fmt"

// HashPoint is the digest of the state after the log entry at Index. Nodes compare their hash points to find out
// whether their states have diverged.
type HashPoint struct {
	Index  uint64
	Digest Digest
}

const (
	// DefaultHashEvery is how many entries lie between two hash points.
	DefaultHashEvery = 10_000
	// keptHashes is how many of its own hash points a machine remembers.
	keptHashes = 16
)

// StateHash records the digest that a majority of the voters has at a hash point. Each node compares that digest with
// its own when it applies the command, and stops if they differ.
//
// Guard: the hash point is newer than the last recorded one.
type StateHash struct{ HashPoint }

func (c *StateHash) wire(x codec) { c.HashPoint.wire(x) }

func (h *HashPoint) wire(x codec) {
	x.uint(&h.Index)
	x.uint(&h.Digest.Hi)
	x.uint(&h.Digest.Lo)
}

func (c *StateHash) apply(s *State) Result {
	if c.Index <= s.agreed.Index {
		return Result{Code: Old}
	}
	s.agreed = c.HashPoint
	return Result{}
}

// Agreed returns the newest hash point that a majority agreed on; zero before
// the first.
func (s *State) Agreed() HashPoint { return s.agreed }

// DivergedError reports that this node's state differs from the majority's. The node has to stop,
// and its data should be kept for analysis.
type DivergedError struct {
	Index       uint64
	Own, Agreed Digest
}

// Error implements error.
func (e *DivergedError) Error() string {
	return fmt.Sprintf("fsm: at Raft index %d this node's state (digest %s) differs from the majority's (%s). "+
		"The node must stop. Keep its data directory for a bug report. Restart the node with an empty directory, "+
		"and rejoin the cluster", e.Index, e.Own, e.Agreed)
}

// hashes are a machine's own hash points, the newest last.
type hashes struct {
	every  uint64
	points []HashPoint
}

// passed is called after the entry at index, which follows the entry at before. It records a hash point if the entry is
// the first at or after a multiple of h.every. That depends only on the log, so all nodes pick the same entry.
func (h *hashes) passed(before, index uint64, digest func() Digest) {
	if h.every == 0 || before/h.every == index/h.every {
		return
	}
	if len(h.points) == keptHashes {
		h.points = append(h.points[:0], h.points[1:]...)
	}
	h.points = append(h.points, HashPoint{index, digest()})
}

func (h *hashes) at(index uint64) (HashPoint, bool) {
	for _, p := range h.points {
		if p.Index == index {
			return p, true
		}
	}
	return HashPoint{}, false
}

// HashAt returns this machine's own hash point at an index, if there is one at that index and the machine still
// remembers it.
func (m *Machine) HashAt(index uint64) (HashPoint, bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.hashes.at(index)
}

// NewestHash returns this machine's newest hash point; zero before the first.
func (m *Machine) NewestHash() HashPoint {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if n := len(m.hashes.points); n > 0 {
		return m.hashes.points[n-1]
	}
	return HashPoint{}
}

// checkAgreedHash stops the machine if its digest differs from the agreed one. A machine that was restored
// from a snapshot after the hash point has nothing to compare.
func (m *Machine) checkAgreedHash() {
	agreed := m.state.agreed
	if own, ok := m.hashes.at(agreed.Index); ok && own.Digest != agreed.Digest {
		m.fatal(&DivergedError{Index: agreed.Index, Own: own.Digest, Agreed: agreed.Digest})
	}
}
