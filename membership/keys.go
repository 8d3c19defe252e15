package membership

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
)

// errNoKeys is returned by the port while gossip has no key yet.
var errNoKeys = errors.New("no gossip encryption key is set yet")

// SetKeys sets the gossip keys, each of 16, 24 or 32 bytes. Messages are encrypted with the first key and decrypted
// with any. To rotate without interruption, give all nodes the new key after the old one, then before it, then alone.
// Options.Encrypt must be set.
func (m *Membership) SetKeys(keys [][]byte) error {
	if !m.o.Encrypt || len(keys) == 0 {
		return errors.New("membership: SetKeys requires Options.Encrypt and at least one key")
	}
	for _, k := range keys {
		if err := m.keys.AddKey(k); err != nil {
			return fmt.Errorf("gossip key: %w", err)
		}
	}
	if err := m.putFirst(keys, keys[:1]); err != nil || len(m.keys.GetKeys()) == len(keys) {
		return err
	}
	// This node has skipped a step of a rotation, and a retired key stands between wanted ones.
	return m.putFirst(keys, keys)
}

// putFirst moves the keys of first to the front of the ring, and then removes the unwanted keys at its end. Memberlist
// removes any other key by shifting the ring in place, which races with concurrent decryption.
func (m *Membership) putFirst(keys, first [][]byte) error {
	for _, k := range slices.Backward(first) {
		if err := m.keys.UseKey(k); err != nil {
			return fmt.Errorf("gossip key: %w", err)
		}
	}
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
