package api

import "sync"

// Limits on requests in progress, including those that wait for a rate limit.
const (
	maxRequests       = 2048
	maxRequestsOfAKey = 1024
	maxBuffered       = 256 << 20 // bytes of bodies buffered for retries
)

// slots bounds the requests in progress, in total and per key.
type slots struct {
	most, each int // the bound in total, and the bound per key

	mu  sync.Mutex // guards what follows
	all int
	of  map[[32]byte]int // by the key's hash
}

func newSlots(most, each int) *slots {
	return &slots{most: most, each: each, of: make(map[[32]byte]int)}
}

// take takes a slot and returns the function that releases it, or nil if no slot is free.
func (s *slots) take(key [32]byte) (free func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all >= s.most || s.of[key] >= s.each {
		return nil
	}
	s.all++
	s.of[key]++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.all--
		s.of[key]--
		if s.of[key] == 0 {
			delete(s.of, key)
		}
	}
}

// budget bounds the memory that bodies take.
type budget struct {
	mu   sync.Mutex // guards left
	left int64
}

// take reserves n bytes. If fewer are left, it reserves nothing and reports false.
func (b *budget) take(n int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if n > b.left {
		return false
	}
	b.left -= n
	return true
}

// give releases n bytes.
func (b *budget) give(n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.left += n
}
