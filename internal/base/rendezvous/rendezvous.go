// Package rendezvous implements rendezvous hashing, by which nodes agree without messages on who is
// responsible for a key: each scores every node for the key, and the highest score wins. When a
// node leaves, only its own keys move.
package rendezvous

import "github.com/zeebo/xxh3"

// Score is how well a node fits a key: a hash of both. Equal on all machines.
func Score(node string, key []byte) uint64 {
	b := make([]byte, 0, 96)
	b = append(b, node...)
	b = append(b, 0)
	return xxh3.Hash(append(b, key...))
}
