package membership

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
)

// errNoKeys is returned by the port while gossip has no key yet.
var errNoKeys = errors.New("gossip has no key yet")

// SetKeys sets the gossip keys, each of 16, 24 or 32 bytes. Messages are encrypted with the first key and decrypted
// with any. To rotate without interruption, give all nodes the new key after the old one, then before it, then alone.
// Options.Encrypt must be set.
func (m *Membership) SetKeys(keys [][]byte) error {
	if !m.o.Encrypt || len(keys) == 0 {
		return errors.New("membership: keys need Options.Encrypt, and there must be one")
	}
	for _, k := range keys {
		if err := m.keys.AddKey(k); err != nil {
			return fmt.Errorf("gossip key: %w", err)
		}
	}
	if err := m.keys.UseKey(keys[0]); err != nil {
		return fmt.Errorf("gossip key: %w", err)
	}
	// Remove only the last key: memberlist removes any other by shifting the ring in place, which races with concurrent
	// decryption.
	for have := m.keys.GetKeys(); !containsKey(keys, have[len(have)-1]); have = m.keys.GetKeys() {
		if err := m.keys.RemoveKey(have[len(have)-1]); err != nil {
			return fmt.Errorf("gossip key: %w", err)
		}
	}
	return nil
}

func containsKey(keys [][]byte, k []byte) bool {
	return slices.ContainsFunc(keys, func(have []byte) bool { return bytes.Equal(have, k) })
}
