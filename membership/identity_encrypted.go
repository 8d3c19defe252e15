package membership

// DataKey returns the id of the key under which the directory's log and snapshots are encrypted, "" while they aren't.
func (i *Identity) DataKey() string {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.rec.DataKey
}

// MarkEncrypted records that the directory needs a key from now on, unless that is known. Versions that can't decrypt
// then refuse it. clearLeft says that it has entries or snapshots from before.
func (i *Identity) MarkEncrypted(keyID string, clearLeft bool) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.rec.DataKey != "" {
		return nil
	}
	rec := i.rec
	rec.DataKey = keyID
	rec.ClearLeft = clearLeft
	return i.store(rec)
}

// PlaintextLeft reports whether an encrypted directory may still have entries or snapshots in clear.
func (i *Identity) PlaintextLeft() bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.rec.ClearLeft
}

// MarkPlaintextRemoved records that no entry and no snapshot is in clear any more.
func (i *Identity) MarkPlaintextRemoved() error {
	i.mu.Lock()
	defer i.mu.Unlock()
	rec := i.rec
	rec.ClearLeft = false
	return i.store(rec)
}
