package transport

import (
	"errors"
	"sync"
)

// maxHandshakes bounds the connections of one host that are still in their handshake. Without this bound a single
// stranger could use up maxInbound.
const maxHandshakes = 128

var errTooManyHandshakes = errors.New("too many concurrent handshakes from this host")

// byHost counts connections by their remote host. The zero value is ready for use.
type byHost struct {
	mu sync.Mutex
	n  map[string]int
}

// enter increments the host's count, and reports false instead if the count has reached limit.
func (b *byHost) enter(host string, limit int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.n == nil {
		b.n = make(map[string]int)
	}
	if b.n[host] >= limit {
		return false
	}
	b.n[host]++
	return true
}

func (b *byHost) leave(host string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.n[host]--
	if b.n[host] <= 0 {
		delete(b.n, host)
	}
}
