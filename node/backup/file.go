package backup

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/backupfile"
	"github.com/botnode/botnode/trust"
)

// write writes the applied state as a backup.
func (k *Keeper) write(to io.Writer) (h backupfile.Header, err error) {
	c, err := k.o.Machine.Capture()
	if err != nil {
		return h, err
	}
	defer c.Release()
	h = backupfile.Header{
		Cluster: k.o.ClusterID(), Node: k.o.ID, Version: k.o.Version, Created: time.Now().UTC().Truncate(time.Millisecond),
		Index: c.Index(), Term: k.o.Raft.Term(), Generation: c.Generation(), Digest: c.Digest().String(),
		Counts: backupfile.Counts(c.Counts()), Addrs: k.o.Node.Addrs(), TLS: k.o.Keys != nil,
	}
	w, err := backupfile.NewWriter(to, h, sealWith(k.o.Keys))
	if err != nil {
		return h, err
	}
	if _, err := c.WriteTo(w); err != nil {
		return h, err
	}
	return h, w.Close()
}

// sealWith encrypts backups if the cluster has a secret.
func sealWith(keys *trust.Keychain) backupfile.Seal {
	if keys == nil {
		return backupfile.Seal{}
	}
	secret, ok := keys.Current()
	if !ok {
		return backupfile.Seal{}
	}
	return backupfile.Seal{KeyID: fmt.Sprint("epoch ", secret.Epoch), Wrap: func(to io.Writer, header []byte) (io.WriteCloser, error) {
		return trust.NewWriter(to, secret.BackupKey(), header)
	}}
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
		err = fmt.Errorf("%w with another key than the one that was given", backupfile.ErrSealed)
	}
	return n, err
}

// Backup is a backup that has been read and verified.
type Backup struct {
	Header backupfile.Header
	Size   uint64 // payload size
	State  *fsm.State
	Index  uint64
}

// Read reads a whole backup and verifies the file's checksums, the state's digest, and that the header
// matches the state.
//
// A backup that unpacks to more than this machine can hold is refused (admin.ErrRefused).
func Read(from io.Reader, unseal backupfile.Unseal) (*Backup, error) {
	return read(from, unseal, machineMemory())
}

func read(from io.Reader, unseal backupfile.Unseal, room memoryRoom) (*Backup, error) {
	r, err := backupfile.NewReader(from, unseal)
	if err != nil {
		return nil, err
	}
	payload := bufio.NewReader(r)
	if _, err := payload.Peek(1); errors.Is(err, backupfile.ErrSealed) { // the decoder would call it malformed
		return nil, err
	}
	s, index, err := fsm.ReadSnapshotWithin(payload, room.check)
	if errors.Is(err, backupfile.ErrSealed) || errors.Is(err, admin.ErrRefused) {
		return nil, err
	}
	if bad := r.Verify(); bad != nil { // a checksum error comes first: it is the cause of any decoding error
		return nil, bad
	}
	if err != nil {
		return nil, err
	}
	h := r.Header
	if h.Index != index || h.Digest != s.Digest().String() || h.Generation != s.Generation {
		return nil, fmt.Errorf("%w: its header is another state's", backupfile.ErrDamaged)
	}
	return &Backup{Header: h, Size: r.Size(), State: s, Index: index}, nil
}

// backupErr translates an error of reading a backup into an error of package admin.
func backupErr(err error) error {
	var newer *fsm.NewerRulesError
	switch {
	case errors.Is(err, backupfile.ErrSealed):
		return admin.WithHint(fmt.Errorf("%w: %w", admin.ErrRefused, err), "it was made by a cluster with other keys: give its backup key (`botnode tls backup-key` there) with --key-file")
	case errors.As(err, &newer), errors.Is(err, backupfile.ErrFormat):
		return admin.WithHint(fmt.Errorf("%w: %w", admin.ErrRefused, err), "restore it with the version that wrote it, or a newer one")
	case errors.Is(err, backupfile.ErrDamaged), errors.Is(err, backupfile.ErrNotBackup), errors.Is(err, fsm.ErrMalformed):
		return admin.WithHint(fmt.Errorf("%w: %w", admin.ErrBadRequest, err), "`botnode snapshot inspect FILE` verifies a file; take another one")
	}
	return err
}
