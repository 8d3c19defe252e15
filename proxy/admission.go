package proxy

import "sync"

// Limits on gateway connections: in total, of those that have no session yet, and of those per address.
const (
	maxConns          = 20_000
	maxUnknown        = 1024
	maxUnknownPerAddr = 128
)

// admission bounds the gateway connections. At maxConns it refuses new ones. When too many connections have no session,
// it evicts (closes) the oldest of these, since a real client sends its IDENTIFY at once. It evicts from the address
// that is over its own limit, or else from the address that has the most, so that no address can keep others out.
type admission struct {
	mu      sync.Mutex // guards what follows, and the slots
	all     int        // connections
	unknown int        // connections without a session
	// byAddr has the slots of the connections without a session, by their address.
	byAddr map[string]map[*slot]struct{}
	count  uint64 // slots ever taken
}

// slot is one admitted connection. It counts as unknown until the connection gets a session, is evicted or ends.
type slot struct {
	addr  string
	order uint64 // the slot with the lowest order is the oldest
	known bool   // not counted in admission.unknown
	busy  bool   // its IDENTIFY or RESUME is being handled, so it isn't evicted
	end   func() // ends the connection; nil before the upgrade
}

// enter admits a new connection, and evicts another if needed. It returns nil if there is no room.
func (a *admission) enter(addr string) *slot {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.all >= maxConns {
		return nil
	}
	if len(a.byAddr[addr]) >= maxUnknownPerAddr && !a.evict(addr) {
		return nil
	}
	if a.unknown >= maxUnknown && !a.evict(a.busiestAddress()) {
		return nil
	}
	if a.byAddr == nil {
		a.byAddr = make(map[string]map[*slot]struct{})
	}
	if a.byAddr[addr] == nil {
		a.byAddr[addr] = make(map[*slot]struct{})
	}
	a.count++
	s := &slot{addr: addr, order: a.count}
	a.all++
	a.unknown++
	a.byAddr[addr][s] = struct{}{}
	return s
}

// busiestAddress returns the address that has the most connections without a session. The lock is held.
func (a *admission) busiestAddress() (addr string) {
	most := 0
	for from, slots := range a.byAddr {
		if len(slots) > most {
			addr = from
			most = len(slots)
		}
	}
	return addr
}

// evict ends an address's oldest connection that has no session and isn't busy. It reports false if there is no such
// connection. The lock is held.
func (a *admission) evict(addr string) bool {
	var oldest *slot
	for s := range a.byAddr[addr] {
		if s.busy || s.end == nil {
			continue
		}
		if oldest == nil || s.order < oldest.order {
			oldest = s
		}
	}
	if oldest == nil {
		return false
	}
	a.forget(oldest)
	oldest.end()
	return true
}

// onEvict records the function that ends a slot's connection. end must not block.
func (a *admission) onEvict(s *slot, end func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	s.end = end
}

// busy records whether a slot's IDENTIFY or RESUME is being handled.
func (a *admission) busy(s *slot, is bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	s.busy = is
}

// markIdentified notes that a slot's client has a session.
func (a *admission) markIdentified(s *slot) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.forget(s)
}

// forget stops counting a slot as unknown. The lock is held.
func (a *admission) forget(s *slot) {
	if s.known {
		return
	}
	s.known = true
	a.unknown--
	delete(a.byAddr[s.addr], s)
	if len(a.byAddr[s.addr]) == 0 {
		delete(a.byAddr, s.addr)
	}
}

// leave releases the slot of a connection that has ended.
func (a *admission) leave(s *slot) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.forget(s)
	a.all--
}
