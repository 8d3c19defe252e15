package keys

import (
	"bufio"
	"errors"
	"fmt"
	"io"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/trust"
)

// Machine adapts fsm.Machine to consensus. With keys, snapshots are encrypted on their way
// to the disk and to other nodes.
type Machine struct {
	*fsm.Machine
	Keys *trust.Keychain // nil without TLS between the nodes
}

// Capture implements consensus.Machine.
func (m Machine) Capture() (consensus.Snapshot, error) {
	c, err := m.Machine.Capture()
	if err != nil {
		return nil, err
	}
	c.Pack()
	return Sealed(c, m.Keys), nil
}

// Sealed returns a captured state as it goes to the disk and to other nodes.
func Sealed(c consensus.Snapshot, keys *trust.Keychain) consensus.Snapshot {
	if keys == nil {
		return c
	}
	return encrypted{c, keys}
}

// Restore implements consensus.Machine.
func (m Machine) Restore(r io.Reader) error {
	plain, err := decrypted(r, m.Keys)
	if err != nil {
		return err
	}
	return m.Machine.Restore(plain)
}

// encrypted is a captured state that is encrypted as it is written.
type encrypted struct {
	consensus.Snapshot
	keys *trust.Keychain
}

// WriteTo implements consensus.Snapshot.
func (e encrypted) WriteTo(w io.Writer) (int64, error) {
	secret, ok := e.keys.Current()
	if !ok {
		return 0, trust.ErrNoCertificate
	}
	count := &counter{w: w}
	out, err := trust.NewWriter(count, secret.BackupKey(), nil)
	if err != nil {
		return count.n, err
	}
	_, err = e.Snapshot.WriteTo(out)
	err = errors.Join(err, out.Close())
	return count.n, err
}

// counter counts what is written.
type counter struct {
	w io.Writer
	n int64
}

// Write implements io.Writer.
func (c *counter) Write(b []byte) (int, error) {
	n, err := c.w.Write(b)
	c.n += int64(n)
	return n, err
}

// decrypted reads a snapshot that may be encrypted.
func decrypted(r io.Reader, keys *trust.Keychain) (io.Reader, error) {
	in := bufio.NewReaderSize(r, 64<<10)
	if _, yes := trust.StreamEpoch(in); !yes {
		return in, nil
	}
	if keys == nil {
		return nil, fmt.Errorf("%w (%w)", ErrGone, trust.ErrNoKey)
	}
	plain, err := trust.NewReader(in, keys.BackupKey, nil)
	if errors.Is(err, trust.ErrNoKey) {
		err = fmt.Errorf("can't decrypt the snapshot with this node's keys: %w: restore the node's trust.json. "+
			"If you can't, remove the node from its cluster, "+
			"empty its --data-dir and join again with a join token", err)
	}
	return plain, err
}

var _ consensus.Machine = Machine{}
