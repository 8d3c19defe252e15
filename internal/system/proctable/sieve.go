package proctable

import "strconv"

// Sieve reads the table for a caller that watches a few processes. It doesn't read a process again that the caller has
// ignored, so a read costs little however many processes the machine has. It also misses a new process that gets an
// ignored one's PID between two reads, and so mustn't be used to find what is to be killed.
//
// The zero value is ready. It is not safe for concurrent use.
type Sieve struct {
	ignored map[string]bool // by the names in /proc
}

// Read is the package's Read without the ignored processes.
func (s *Sieve) Read() map[int]Process {
	remaining := make(map[string]bool, len(s.ignored))
	table := readWanted(func(name string) bool {
		if s.ignored[name] {
			remaining[name] = true
		}
		return !s.ignored[name]
	})
	s.ignored = remaining
	return table
}

// Ignore leaves a process of the last read out of later ones.
func (s *Sieve) Ignore(p Process) { s.ignored[strconv.Itoa(p.PID)] = true }
