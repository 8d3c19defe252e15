package logs

import (
	"maps"
	"slices"
	"sync"

	"github.com/botnode/botnode/internal/diagnostics/redact"
)

// secrets are all secrets that the node has had since its start. One that was replaced stays hidden, because a process
// that was started with it may still print it.
type secrets struct {
	mu    sync.Mutex // guards what follows
	known map[string]bool
	hide  func(string) string
}

// hider adds the current secrets, and returns the function that hides all of them.
func (s *secrets) hider(current []string) func(string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.known == nil {
		s.known = make(map[string]bool)
	}
	before := len(s.known)
	for _, secret := range current {
		s.known[secret] = true
	}
	if s.hide == nil || len(s.known) > before {
		s.hide = redact.New(slices.Collect(maps.Keys(s.known)))
	}
	return s.hide
}
