package membership

// DataKey returns the id of the key under which the directory's log and snapshots are encrypted, "" while they aren't.
func (i *Identity) DataKey() string {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.rec.DataKey
}

// MarkEncrypted records that the directory needs a key from now on, unless that is recorded already. Versions of
// botnode that can't decrypt then refuse the directory. clearLeft says that the directory still has unencrypted entries
// or snapshots.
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

// PlaintextLeft reports whether an encrypted directory may still have unencrypted entries or snapshots.
func (i *Identity) PlaintextLeft() bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.rec.ClearLeft
}

// MarkPlaintextRemoved records that all entries and snapshots are encrypted now.
func (i *Identity) MarkPlaintextRemoved() error {
	i.mu.Lock()
	defer i.mu.Unlock()
	rec := i.rec
	rec.ClearLeft = false
	return i.store(rec)
}
