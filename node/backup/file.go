package backup

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/trust"
)

// write writes the applied state as a backup.
func (k *Keeper) write(to io.Writer, occasion string) (h backupfile.Header, err error) {
	c, err := k.o.Machine.CaptureBackup()
	if err != nil {
		return h, err
	}
	defer c.Release()
	h = backupfile.Header{
		Cluster: k.o.ClusterID(), Node: k.o.ID, Version: k.o.Version,
		Created: time.Now().UTC().Truncate(time.Millisecond),
		Index:   c.Index(), Term: k.o.Raft.Term(), Generation: c.Generation(), Digest: c.Digest().String(),
		Counts: backupfile.Counts(c.Counts()), Addrs: k.o.Node.Addrs(), TLS: k.o.Keys != nil, Occasion: occasion,
		StaleFiles: c.HasStaleFiles(),
	}
	w, err := backupfile.NewWriter(to, h, sealWith(k.o.Keys))
	if err != nil {
		return h, err
	}
	if _, err := c.WriteTo(w); err != nil {
		return h, err
	}
	if err := w.Close(); err != nil {
		return h, err
	}
	k.noteFiles(c.OwnFiles())
	return h, nil
}

// Seal returns how a backup is encrypted now.
func (k *Keeper) Seal() backupfile.Seal { return sealWith(k.o.Keys) }

// sealWith encrypts backups if the cluster has a secret.
func sealWith(keys *trust.Keychain) backupfile.Seal {
	if keys == nil {
		return backupfile.Seal{}
	}
	secret, ok := keys.Current()
	if !ok {
		return backupfile.Seal{}
	}
	wrap := func(to io.Writer, header []byte) (io.WriteCloser, error) {
		return trust.NewWriter(to, secret.BackupKey(), header)
	}
	return backupfile.Seal{KeyID: fmt.Sprint("epoch ", secret.Epoch), Wrap: wrap}
}

// Unseal decrypts backups. key finds the key of an epoch.
func Unseal(key func(epoch uint64) (trust.BackupKey, bool)) backupfile.Unseal {
	return func(keyID string, from io.Reader, header []byte) (io.Reader, error) {
		r, err := trust.NewReader(from, key, header)
		if err != nil {
			return nil, fmt.Errorf("%w, %s: %w", backupfile.ErrSealed, keyID, err)
		}
		return unsealed{r}, nil
	}
}

// unsealed reports a decryption failure as a wrong key: damage would be caught by the file's checksums.
type unsealed struct{ io.Reader }

// Read implements io.Reader.
func (u unsealed) Read(b []byte) (int, error) {
	n, err := u.Reader.Read(b)
	if errors.Is(err, trust.ErrDamaged) {
		err = fmt.Errorf("%w with a different key than the one given", backupfile.ErrSealed)
	}
	return n, err
}

// Backup is a backup that has been read and verified.
type Backup struct {
	Header backupfile.Header
	State  *fsm.State
	Index  uint64
}

// Read reads a whole backup and verifies the file's checksums, the state's digest, and that the header
// matches the state.
//
// A backup that unpacks to more than this machine can hold is refused (errs.ErrRefused).
func Read(from io.Reader, unseal backupfile.Unseal) (*Backup, error) {
	return read(from, unseal, machineMemory())
}

// Preview is Read for a caller that needs no caches, and is much faster. It verifies only the checksums.
func Preview(from io.Reader, unseal backupfile.Unseal) (*Backup, error) {
	return decode(from, unseal, machineMemory(), fsm.PreviewSnapshot)
}

func read(from io.Reader, unseal backupfile.Unseal, room memoryBudget) (*Backup, error) {
	b, err := decode(from, unseal, room, fsm.ReadSnapshotWithin)
	if err != nil {
		return nil, err
	}
	h := b.Header
	if h.Index != b.Index || h.Digest != b.State.Digest().String() || h.Generation != b.State.Generation {
		return nil, fmt.Errorf("%w: its header does not match its contents", backupfile.ErrDamaged)
	}
	return b, nil
}

// snapshotReader is a function of package fsm that reads a snapshot.
type snapshotReader func(from io.Reader, room func(unpacked int64) error) (*fsm.State, uint64, error)

func decode(from io.Reader, unseal backupfile.Unseal, room memoryBudget, readSnapshot snapshotReader) (*Backup, error) {
	r, err := backupfile.NewReader(from, unseal)
	if err != nil {
		return nil, err
	}
	payload := bufio.NewReader(r)
	if _, err := payload.Peek(1); errors.Is(err, backupfile.ErrSealed) { // the decoder would call it malformed
		return nil, err
	}
	s, index, err := readSnapshot(payload, room.check)
	if errors.Is(err, backupfile.ErrSealed) || errors.Is(err, errs.ErrRefused) {
		return nil, err
	}
	if bad := r.Verify(); bad != nil { // a checksum error comes first: it is the cause of any decoding error
		return nil, bad
	}
	if err != nil {
		return nil, err
	}
	return &Backup{Header: r.Header, State: s, Index: index}, nil
}

// backupErr translates an error of reading a backup into an error of package admin.
func backupErr(err error) error {
	var newer *fsm.NewerRulesError
	switch {
	case errors.Is(err, backupfile.ErrSealed):
		return errs.WithHint(fmt.Errorf("%w: %w", errs.ErrRefused, err),
			"the backup was encrypted by another cluster: run `botnode tls backup-key` there, "+
				"and pass the key with --key-file")
	case errors.As(err, &newer), errors.Is(err, backupfile.ErrFormat):
		return errs.WithHint(fmt.Errorf("%w: %w", errs.ErrRefused, err),
			"restore the backup with the botnode version that saved it, or a newer one")
	case errors.Is(err, backupfile.ErrDamaged), errors.Is(err, backupfile.ErrNotBackup),
		errors.Is(err, fsm.ErrMalformed):
		return errs.WithHint(fmt.Errorf("%w: %w", errs.ErrBadRequest, err),
			"use another backup; `botnode backup inspect FILE` verifies a file")
	}
	return err
}
