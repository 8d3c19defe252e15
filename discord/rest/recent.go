package rest

import "sync"

// minRecent is how many keys a recent map keeps at least. That is over five minutes of requests at the global limit.
const minRecent = 1 << 14

// recent is a map that forgets the keys which were written longest ago. Its zero value is empty.
type recent[V any] struct {
	mu           sync.Mutex   // guards both maps
	newer, older map[string]V // when newer is full, it replaces older
}

// get returns the zero value for an unknown key.
func (r *recent[V]) get(key string) V {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.find(key)
}

func (r *recent[V]) find(key string) V {
	if v, ok := r.newer[key]; ok {
		return v
	}
	return r.older[key]
}

// update changes a key's value, and returns the result. change runs under the lock.
func (r *recent[V]) update(key string, change func(*V)) V {
	r.mu.Lock()
	defer r.mu.Unlock()
	v := r.find(key)
	change(&v)
	if r.newer == nil || len(r.newer) == minRecent {
		r.older = r.newer
		r.newer = map[string]V{}
	}
	r.newer[key] = v
	return v
}
