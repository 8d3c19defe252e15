package api

import (
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

const (
	// maxAddresses bounds each table of addresses.
	maxAddresses = 4096
	// vouchTime is how long after presenting a key an address may send requests that carry their own
	// token. It is the lifetime of an interaction's token (interactions/receiving-and-responding.mdx,
	// "Followup Messages").
	vouchTime = 15 * time.Minute
	// An address may send a burst of strangerBurst wrong keys, and then one every strangerEvery.
	strangerBurst = 20
	strangerEvery = 3 * time.Second
)

// rate is how many failures an address may have: a burst, and then one at each interval.
type rate struct {
	burst    int
	interval time.Duration
}

var (
	strangerRate = rate{strangerBurst, strangerEvery}
	// userRate is for users' access tokens, which expire in the normal course of things. It allows 1,600 refusals in
	// ten minutes, and Discord bans an address at 10,000.
	userRate = rate{1000, time.Second}
)

// addresses is what the server remembers about remote addresses. It reads no clock.
//
// Failures are limited as in a leaky bucket: one failure is forgiven at each interval, and the tables have the time
// at which all of an address's failures will be forgiven.
type addresses struct {
	mu      sync.Mutex          // guards what follows
	keys    *recent[addressKey] // the last valid key that each address has presented
	wrong   *recent[time.Time]  // for wrong keys
	refused *recent[time.Time]  // for tokens of interactions and webhooks that Discord has refused
	users   *recent[time.Time]  // for users' access tokens that Discord has refused
}

// addressKey is a key that an address has shown.
type addressKey struct {
	hash  [32]byte
	until time.Time
}

func newAddresses() *addresses {
	return &addresses{
		keys: newRecent[addressKey](), wrong: newRecent[time.Time](),
		refused: newRecent[time.Time](), users: newRecent[time.Time](),
	}
}

// setKey notes that an address has shown a key with the right to send requests.
func (a *addresses) setKey(addr netip.Prefix, hash [32]byte, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.keys.Add(addr, addressKey{hash, now.Add(vouchTime)})
}

// keyOf returns the hash of the key that an address presented recently.
func (a *addresses) keyOf(addr netip.Prefix, now time.Time) (hash [32]byte, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	v, ok := a.keys.Peek(addr)
	return v.hash, ok && now.Before(v.until)
}

// fail counts a wrong key and returns how long the address must wait, or 0.
func (a *addresses) fail(addr netip.Prefix, now time.Time) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	return strangerRate.count(a.wrong, addr, now)
}

// refuse counts a token that Discord refused. These are counted apart from wrong keys, which anyone can send and which
// must not stop a client at the same address from answering interactions.
func (a *addresses) refuse(addr netip.Prefix, isOfUser bool, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	table, limit := a.refusalsOf(isOfUser)
	limit.count(table, addr, now)
}

// refusedFor returns how long an address must wait before it sends such a token again, or 0.
func (a *addresses) refusedFor(addr netip.Prefix, isOfUser bool, now time.Time) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	table, limit := a.refusalsOf(isOfUser)
	_, wait := limit.due(table, addr, now)
	return wait
}

// refusalsOf returns the table and the rate for a kind of token. Users' access tokens have their own, so that expired
// ones don't stop the bot's webhooks, or the requests that renew them. addresses.mu is held.
func (a *addresses) refusalsOf(isOfUser bool) (*recent[time.Time], rate) {
	if isOfUser {
		return a.users, userRate
	}
	return a.refused, strangerRate
}

// count records a failure of an address, unless the address is over its rate. It returns the wait, or 0.
func (r rate) count(of *recent[time.Time], addr netip.Prefix, now time.Time) time.Duration {
	forgiven, wait := r.due(of, addr, now)
	if wait == 0 {
		of.Add(addr, forgiven)
	}
	return wait
}

// due returns what one more failure of an address would mean: when all its failures would be forgiven, and how long the
// address has to wait until its rate allows that failure.
func (r rate) due(of *recent[time.Time], addr netip.Prefix, now time.Time) (forgiven time.Time, wait time.Duration) {
	forgiven, _ = of.Peek(addr)
	if forgiven.Before(now) {
		forgiven = now
	}
	forgiven = forgiven.Add(r.interval)
	return forgiven, max(0, forgiven.Sub(now)-time.Duration(r.burst)*r.interval)
}

// recent is a table of addresses. It is read with Peek, so it evicts the address that was written least recently.
type recent[V any] = simplelru.LRU[netip.Prefix, V]

func newRecent[V any]() *recent[V] {
	table, _ := simplelru.NewLRU[netip.Prefix, V](maxAddresses, nil) // it fails only for a size below 1
	return table
}
