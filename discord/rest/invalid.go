package rest

import (
	"crypto/sha256"
	"sync"
	"time"
)

// Discord counts each request that gets a 401, 403 or 429 as invalid, and bans an address for too many of them in ten
// minutes. They are counted here in a ring of time slots.
const (
	// invalidSlot is the length of one slot.
	invalidSlot = 10 * time.Second
	// invalidSlots is one more than ten minutes need, so that a request leaves the count late, and never early.
	invalidSlots = 61
)

// DefaultInvalidLimit is nine tenths of Discord's limit. The rest is left for answers to interactions, and for others
// who share the address.
const DefaultInvalidLimit = invalidPerWindow - 1_000

// reserve returns by how many invalid requests the limit is higher for a route. Two kinds of route have such a reserve:
// the answer to an interaction, for which a user waits and which can't be sent later; and the gateway's address,
// without which no interaction arrives.
func (r *refusals) reserve(route Route) int {
	if route.Interaction || route.Template == "/gateway" || route.Template == "/gateway/bot" {
		return (invalidPerWindow - r.limit) * 3 / 4
	}
	return 0
}

// refusals holds the reasons for sending nothing at all: too many invalid
// requests, a token that was refused, a webhook that is gone.
type refusals struct {
	limit int // the count of invalid requests at which sending stops

	mu             sync.Mutex        // guards all below
	slots          [invalidSlots]int // invalid requests in each slot of the ring
	alarm          alarm             // the level last reached
	newest         int64             // number of the newest slot, counted from start
	start          time.Time
	refusedToken   [sha256.Size]byte    // hash of the token that was refused
	tokenCheckedAt time.Time            // when the token was last checked
	gone           map[string]time.Time // when Discord has called each webhook unknown, by Route.Major
}

func newRefusals(limit int) *refusals {
	return &refusals{limit: limit, start: time.Now(), gone: map[string]time.Time{}}
}

// advance empties the slots that are over. The caller holds the lock.
func (r *refusals) advance(now time.Time) {
	slot := int64(now.Sub(r.start) / invalidSlot)
	for n := min(slot-r.newest, invalidSlots); n > 0; n-- {
		r.slots[(slot-n+1)%invalidSlots] = 0
	}
	r.newest = max(r.newest, slot)
}

// sum returns the count of the last ten minutes. The caller holds the lock.
func (r *refusals) sum() int {
	sum := 0
	for _, n := range r.slots {
		sum += n
	}
	return sum
}

// add counts an invalid request, and returns how many there are.
func (r *refusals) add(now time.Time) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.advance(now)
	r.slots[r.newest%invalidSlots]++
	return r.sum()
}

// count returns the invalid requests of the last ten minutes.
func (r *refusals) count(now time.Time) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.advance(now)
	return r.sum()
}

// alarm is the level that the count has reached.
type alarm uint8

const (
	invalidNone alarm = iota
	invalidHalf       // half of the limit
	invalidAll        // the limit
)

// rise returns the level that count n has newly reached, or invalidNone. After the count has fallen, a
// level can be reported again.
func (r *refusals) rise(n int) alarm {
	level := invalidNone
	switch {
	case n >= r.limit:
		level = invalidAll
	case 2*n >= r.limit:
		level = invalidHalf
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	before := r.alarm
	r.alarm = level
	if level <= before {
		return invalidNone
	}
	return level
}

// wait returns for how long no request may be sent: until this node's count of invalid requests, plus others, is below
// the limit. others is the count of the other nodes, and it is unknown when that will fall. So if others alone is too
// high, wait returns the length of one time slot, and the caller asks again after that.
func (r *refusals) wait(now time.Time, others int) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.advance(now)
	over := r.sum() + others - r.limit + 1
	if over <= 0 {
		return 0
	}
	for age := int64(invalidSlots - 1); age >= 0; age-- {
		slot := r.newest - age
		if slot < 0 {
			continue
		}
		over -= r.slots[slot%invalidSlots]
		if over <= 0 {
			return r.start.Add(time.Duration(slot+invalidSlots) * invalidSlot).Sub(now)
		}
	}
	return invalidSlot
}

// refuseToken stops the use of a token.
func (r *refusals) refuseToken(token string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.refusedToken = sha256.Sum256([]byte(token))
}

// tokenRefused is true for a token that Discord has refused on selfPath.
func (r *refusals) tokenRefused(token string) bool {
	sum := sha256.Sum256([]byte(token))
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.refusedToken == sum
}

const (
	// goneFor is how long an unknown webhook is refused; after that one request may ask again.
	goneFor = time.Hour
	// maxGone bounds how many unknown webhooks are remembered.
	maxGone = 4096
)

// webhookGone notes a webhook that Discord calls unknown.
func (r *refusals) webhookGone(major string, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.gone) >= maxGone {
		clear(r.gone)
	}
	r.gone[major] = now
}

// webhookRefused is true for a webhook that was called unknown.
func (r *refusals) webhookRefused(major string, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	at, ok := r.gone[major]
	if ok && now.Sub(at) > goneFor {
		delete(r.gone, major)
		ok = false
	}
	return ok
}
