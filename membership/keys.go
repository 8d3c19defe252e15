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
// with any. Options.Encrypt must be set.
//
// To rotate without an interruption, call SetKeys on all nodes three times: with the old key and then the new, with the
// new key and then the old, and with the new key alone.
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

// putFirst moves the keys in first to the front of the key ring. Then it removes from the ring's end the keys that
// aren't in keys. It removes only from the end, because memberlist removes any other key by shifting the ring in place,
// which races with concurrent decryption.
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
