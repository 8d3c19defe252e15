package rest

import (
	"slices"
	"time"
)

// find returns a request's bucket. If Discord has named the bucket of the request's route, it is that bucket. Otherwise
// it is a provisional one for the route alone. The caller holds the lock.
func (l *localLimiter) find(r Request) *bucket {
	key := bucketKey{name: r.Route, major: r.Major, identity: r.Identity, exempt: r.Exempt, provisional: true}
	if hash, ok := l.routes[r.Route]; ok {
		key.name = hash
		key.provisional = false
	}
	return l.get(key)
}

// get returns the bucket with a key, and creates it if needed.
func (l *localLimiter) get(key bucketKey) *bucket {
	b, ok := l.buckets[key]
	if !ok {
		b = &bucket{key: key, kind: l.kindOf(key), mode: &l.mode}
		if key.exempt {
			// The cluster's restrictions don't apply, because each node counts exempt requests for itself.
			b.mode = new(mode)
		}
		l.buckets[key] = b
	}
	return b
}

// kindOf returns the kind shared by all buckets with the key's name.
func (l *localLimiter) kindOf(key bucketKey) *kind {
	if key.provisional {
		return new(kind)
	}
	k, ok := l.kinds[key.name]
	if !ok {
		if len(l.kinds) >= maxRoutes {
			clear(l.kinds)
		}
		k = new(kind)
		l.kinds[key.name] = k
	}
	return k
}

// learn records that a request which had its slot in b was counted by Discord in the bucket named hash. It returns that
// bucket. Routes that share a bucket share its queue from then on.
func (l *localLimiter) learn(b *bucket, r Request, hash string, now time.Time) *bucket {
	key := bucketKey{name: hash, major: r.Major, identity: r.Identity, exempt: r.Exempt}
	if b.key == key {
		return b
	}
	if !l.nameRoute(r.Route, hash, now) {
		return b // the route keeps a bucket of its own: correct, only less shared
	}
	target := l.get(key)
	b = b.current()
	if b != target {
		l.moveRoute(b, target, r.Route)
	}
	return target
}

// nameRoute notes that Discord calls a route's bucket hash. It returns false if too many routes are known already.
func (l *localLimiter) nameRoute(route, hash string, now time.Time) bool {
	known, ok := l.routes[route]
	switch {
	case known == hash && ok:
		return true
	case !ok && len(l.routes) >= maxRoutes:
		return false
	}
	l.routes[route] = hash
	l.settleRoute(route, hash, now)
	return true
}

// settleRoute gives a route's provisional buckets their real name. Where a bucket of that name exists already, it
// absorbs the provisional one.
func (l *localLimiter) settleRoute(route, hash string, now time.Time) {
	for key, b := range l.buckets {
		if !key.provisional || key.name != route {
			continue
		}
		delete(l.buckets, key)
		learnt := bucketKey{name: hash, major: key.major, identity: key.identity, exempt: key.exempt}
		if other, ok := l.buckets[learnt]; ok {
			other.absorb(b)
			l.pump(other, now) // its timer now serves both queues
			continue
		}
		b.key = learnt
		b.kind = l.kindOf(learnt)
		l.buckets[learnt] = b
	}
}

// moveRoute moves the waiters of one route to another bucket, after Discord has begun to count that route there.
func (l *localLimiter) moveRoute(from, to *bucket, route string) {
	from.queue = slices.DeleteFunc(from.queue, func(w *waiter) bool {
		if w.req.Route != route {
			return false
		}
		to.push(w)
		return true
	})
}

// sweep forgets idle buckets once there are many: each webhook and each interaction has its own. The next
// sweep comes when the number of buckets has doubled.
func (l *localLimiter) sweep(now time.Time) {
	if len(l.buckets) < l.sweepAt {
		return
	}
	for key, b := range l.buckets {
		if b.idle(now) {
			delete(l.buckets, key)
		}
	}
	l.sweepAt = max(firstSweep, 2*len(l.buckets))
}

// count returns how many buckets are kept.
func (l *localLimiter) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.buckets)
}
