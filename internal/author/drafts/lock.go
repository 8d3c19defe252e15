package drafts

import "time"

// lockTimeout is how long a transaction waits for a key's lock. After that it proceeds without the lock, and waits for
// no other lock. The wait must be bounded because the holder runs the author's code, which may take any time and hold
// many keys.
const lockTimeout = 100 * time.Millisecond

// longestLockWait bounds the wait for a lock that keeps passing from one holder to the next. None of those hangs, and
// if all waiters of a long queue went on without the lock, each would compute its value many times.
const longestLockWait = time.Second

// keyLock lets one transaction at a time compute a key's new value. If many transactions did so concurrently, each
// would find again and again that another was quicker.
type keyLock struct {
	held  chan struct{} // has one token while the lock is held
	users int           // the holder and the waiters
	since time.Time     // when the holder acquired it
}

// lockKey acquires a key's lock, or gives up after a timeout. It reports whether this call acquired the lock. The
// drafts' mutex is released during the wait.
func (t *Txn) lockKey(key string) bool {
	if _, inside := t.locks[key]; inside {
		return false
	}
	l := t.d.locks[key]
	if l == nil {
		l = &keyLock{held: make(chan struct{}, 1)}
		t.d.locks[key] = l
	}
	l.users++
	if !t.acquire(l) {
		if t.d.locks[key] == l && t.d.now().Sub(l.since) >= lockTimeout {
			delete(t.d.locks, key) // the holder may hang, so later transactions get a new lock
		}
		t.d.unrefLock(key, l)
		return false
	}
	put(&t.locks, key, l)
	l.since = t.d.now()
	return true
}

func (t *Txn) acquire(l *keyLock) (passed bool) {
	select {
	case l.held <- struct{}{}:
		return true
	default:
	}
	for began := t.d.now(); !passed && !t.lockTimedOut; {
		heldSince := l.since
		passed = t.awaitLock(l)
		hasSameHolder := l.since.Equal(heldSince) || t.d.now().Sub(l.since) >= lockTimeout
		t.lockTimedOut = !passed && (hasSameHolder || t.d.now().Sub(began) >= longestLockWait)
	}
	return passed
}

// awaitLock waits for a lock for lockTimeout at most, and reports whether it has got it.
func (t *Txn) awaitLock(l *keyLock) (passed bool) {
	t.unlocked(func() {
		timer := time.NewTimer(lockTimeout)
		defer timer.Stop()
		select {
		case l.held <- struct{}{}:
			passed = true
		case <-timer.C:
		}
	})
	return passed
}

// unlockKeys releases the locks of keys.
func (t *Txn) unlockKeys(keys ...string) {
	for _, key := range keys {
		if l := t.locks[key]; l != nil {
			delete(t.locks, key)
			<-l.held
			t.d.unrefLock(key, l)
		}
	}
}

// unlockAll releases all of the transaction's locks. It is called when its writes have become visible to others, or
// never will.
func (t *Txn) unlockAll() {
	for key := range t.locks {
		t.unlockKeys(key)
	}
}

// markStale marks the transaction's run as stale.
func (t *Txn) markStale() {
	t.stale = true
	t.unlockAll()
}

func (d *Drafts) unrefLock(key string, l *keyLock) {
	l.users--
	if l.users == 0 && d.locks[key] == l {
		delete(d.locks, key)
	}
}
