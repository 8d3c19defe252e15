// Package authlimit limits failed authentication attempts per address. It knows no secret and no
// protocol: the caller reports the failures.
package authlimit

import (
	"net"
	"net/netip"
	"sync"
	"time"
)

// PerMinute is how many failed attempts an address gets in a minute.
const PerMinute = 10

// maxAddrs is how many addresses get a count of their own. All further addresses share one count.
const maxAddrs = 10_000

// Limiter counts failed attempts by address. The zero value is ready, and safe for concurrent use.
type Limiter struct {
	mu    sync.Mutex // guards what follows
	since time.Time  // start of the current minute
	byNet map[netip.Prefix]int
}

// Allow reports whether an address may try: it has failed fewer than PerMinute times in this minute.
func (l *Limiter) Allow(remote string, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.roll(now)
	return l.byNet[l.key(remote)] < PerMinute
}

// Fail records a failed attempt. first is true for the minute's first failure from any address,
// which is worth a line in the log.
func (l *Limiter) Fail(remote string, now time.Time) (first bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.roll(now)
	first = len(l.byNet) == 0
	l.byNet[l.key(remote)]++
	return first
}

func (l *Limiter) roll(now time.Time) {
	if l.byNet == nil || now.Sub(l.since) >= time.Minute {
		l.since = now
		l.byNet = make(map[netip.Prefix]int)
	}
}

// key returns the network under which an address is counted. The caller holds mu.
func (l *Limiter) key(remote string) netip.Prefix {
	p := NetOf(remote)
	if _, known := l.byNet[p]; !known && len(l.byNet) >= maxAddrs {
		return netip.Prefix{}
	}
	return p
}

// NetOf returns the network that identifies a client, given its address with or without a port. For
// IPv6 that is the /64, in which a host can pick any address. It is zero if remote isn't an IP
// address.
func NetOf(remote string) netip.Prefix {
	host, _, err := net.SplitHostPort(remote)
	if err != nil {
		host = remote
	}
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return netip.Prefix{}
	}
	ip = ip.Unmap().WithZone("")
	bits := 32
	if ip.Is6() {
		bits = 64
	}
	p, _ := ip.Prefix(bits) // bits are in range
	return p
}
