package proxy

import "sync"

// Limits on connections: in total, without a session, and without a session per address.
const (
	maxConns          = 20_000
	maxUnknown        = 1024
	maxUnknownPerAddr = 128
)

// door bounds the connections. At maxConns it refuses new ones. When too many have no session, it closes
// the oldest of these, since a real client sends its IDENTIFY at once. It picks from the address that is
// over its limit, or else from the address with the most, so that no address can keep others out.
type door struct {
	mu      sync.Mutex // guards what follows, and the seats
	all     int
	unknown int
	byAddr  map[string]map[*seat]struct{}
	count   uint64 // seats ever taken
}

// seat is a connection's slot. It counts as unknown until the connection gets a session, is evicted or ends.
type seat struct {
	addr  string
	order uint64 // the lowest has waited for longest
	known bool   // not counted in door.unknown
	busy  bool   // its IDENTIFY or RESUME is being handled, so it isn't evicted
	end   func() // ends the connection; nil before the upgrade
}

// enter admits a new connection, and evicts another if needed. It returns nil if there is no room.
func (d *door) enter(addr string) *seat {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.all >= maxConns {
		return nil
	}
	if len(d.byAddr[addr]) >= maxUnknownPerAddr && !d.evict(addr) {
		return nil
	}
	if d.unknown >= maxUnknown && !d.evict(d.crowd()) {
		return nil
	}
	if d.byAddr == nil {
		d.byAddr = make(map[string]map[*seat]struct{})
	}
	if d.byAddr[addr] == nil {
		d.byAddr[addr] = make(map[*seat]struct{})
	}
	d.count++
	s := &seat{addr: addr, order: d.count}
	d.all++
	d.unknown++
	d.byAddr[addr][s] = struct{}{}
	return s
}

// crowd returns the address that has most seats. The lock is held.
func (d *door) crowd() (addr string) {
	most := 0
	for a, seats := range d.byAddr {
		if len(seats) > most {
			addr, most = a, len(seats)
		}
	}
	return addr
}

// evict ends an address's oldest connection that has no session and isn't busy. The lock is held.
func (d *door) evict(addr string) bool {
	var oldest *seat
	for s := range d.byAddr[addr] {
		if !s.busy && s.end != nil && (oldest == nil || s.order < oldest.order) {
			oldest = s
		}
	}
	if oldest == nil {
		return false
	}
	d.forget(oldest)
	oldest.end()
	return true
}

// seated records the function that ends a seat's connection. end must not block.
func (d *door) seated(s *seat, end func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	s.end = end
}

// busy records whether a seat's IDENTIFY or RESUME is being handled.
func (d *door) busy(s *seat, is bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	s.busy = is
}

// recognise notes that a seat's client has a session.
func (d *door) recognise(s *seat) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.forget(s)
}

// forget stops counting a seat as unknown. The lock is held.
func (d *door) forget(s *seat) {
	if s.known {
		return
	}
	s.known = true
	d.unknown--
	delete(d.byAddr[s.addr], s)
	if len(d.byAddr[s.addr]) == 0 {
		delete(d.byAddr, s.addr)
	}
}

func (d *door) leave(s *seat) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.forget(s)
	d.all--
}
