package proxy

import (
	"net"
	"net/netip"
	"sync"
	"time"
)

// Throttling of wrong keys. An address's first freeAttempts wrong keys are refused at once. Each further refusal is
// delayed by attemptStep more than the previous one, up to maxDelay. An address is forgotten after attemptMemory
// without a wrong key.
const (
	freeAttempts  = 5
	attemptStep   = 250 * time.Millisecond
	maxDelay      = 5 * time.Second
	attemptMemory = 10 * time.Minute
	maxAddrs      = 10_000
)

// attempts counts wrong keys by address.
type attempts struct {
	mu     sync.Mutex // guards byAddr
	byAddr map[string]attempt
}

// attempt is how many wrong keys one address has sent, and when it sent the last one.
type attempt struct {
	n    int
	last time.Time
}

// wrong counts a wrong key and returns how long to delay the answer.
func (a *attempts) wrong(addr string, now time.Time) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.byAddr == nil {
		a.byAddr = make(map[string]attempt)
	}
	at := a.byAddr[addr]
	if now.Sub(at.last) > attemptMemory {
		at.n = 0
	}
	if len(a.byAddr) >= maxAddrs {
		a.forget(now)
	}
	at.n++
	at.last = now
	a.byAddr[addr] = at
	return min(max(0, time.Duration(at.n-freeAttempts)*attemptStep), maxDelay)
}

// forget drops expired addresses, then arbitrary ones until a quarter of the table is free.
func (a *attempts) forget(now time.Time) {
	for addr, at := range a.byAddr {
		if now.Sub(at.last) > attemptMemory {
			delete(a.byAddr, addr)
		}
	}
	for addr := range a.byAddr {
		if len(a.byAddr) < maxAddrs*3/4 {
			return
		}
		delete(a.byAddr, addr)
	}
}

// limitAddress returns the address that limits are counted by. For IPv6 that is the /64 network, since one host usually
// controls all of it.
func limitAddress(remote string) string {
	host, _, err := net.SplitHostPort(remote)
	if err != nil {
		return remote
	}
	a, err := netip.ParseAddr(host)
	if err != nil {
		return host
	}
	a = a.Unmap()
	if a.Is6() {
		if p, err := a.WithZone("").Prefix(64); err == nil {
			return p.String()
		}
	}
	return a.String()
}
