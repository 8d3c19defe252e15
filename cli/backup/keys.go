package backup

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"strings"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/input/textfile"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/node/backup"
	"github.com/botnode/botnode/trust"
)

// KeyFileUsage describes the flag --key-file.
const KeyFileUsage = "`FILE` with the keys that decrypt the backup, one per line, as printed by " +
	"botnode tls backup-key (default: the project's keys, or the cluster's)"

// readBackupKeys reads backup keys, one per line. It returns nil if path is "".
func readBackupKeys(path string) (backupfile.Unseal, error) {
	if path == "" {
		return nil, nil
	}
	b, err := textfile.Read(path, input.MaxKeyFile)
	if err != nil {
		return nil, terminal.Usagef("--key-file: %w", err)
	}
	var keys []trust.BackupKey
	for line := range strings.Lines(string(b)) {
		if strings.TrimSpace(line) == "" {
			continue
		}
		line, err := input.TrimSecret(line)
		if err != nil {
			return nil, terminal.Usagef("--key-file %s: %w", path, err)
		}
		k, err := trust.ParseBackupKey(line)
		if err != nil {
			return nil, terminal.Usagef("--key-file %s: %w", path, err)
		}
		keys = append(keys, k)
	}
	return unsealWithAny(keys), nil
}

// findKey returns what decrypts a backup: the project's keys, or else those of the cluster. It returns nil if neither
// fit, or can be had.
func (s *Sources) findKey(ctx context.Context, f *fetchedBackup) backupfile.Unseal {
	if s.project != nil {
		if unseal, err := readBackupKeys(s.project.BackupKeyFile()); err == nil && f.opensWith(unseal) {
			return unseal
		}
	}
	if s.client == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, remote.ReadTimeout)
	defer cancel()
	texts, _ := s.client.BackupKeys(ctx) // without the key, the command asks for --key-file
	var keys []trust.BackupKey
	for _, text := range texts {
		if key, err := trust.ParseBackupKey(text); err == nil {
			keys = append(keys, key)
		}
	}
	if unseal := unsealWithAny(keys); len(keys) > 0 && f.opensWith(unseal) {
		return unseal
	}
	return nil
}

// opensWith reports whether unseal has the backup's key.
func (f *fetchedBackup) opensWith(unseal backupfile.Unseal) bool {
	file, err := f.rewound()
	if err != nil {
		return false
	}
	r, err := backupfile.NewReader(file, unseal)
	if err == nil {
		_, err = r.Read(make([]byte, 1))
	}
	return err == nil
}

// firstChunk is enough of an encrypted stream to test whether a key fits.
const firstChunk = 128 << 10

// unsealWithAny decrypts with the key that fits. Different clusters use the same epoch numbers, so
// a file may have several keys for one epoch.
func unsealWithAny(keys []trust.BackupKey) backupfile.Unseal {
	return func(keyID string, from io.Reader, header []byte) (io.Reader, error) {
		in := bufio.NewReaderSize(from, firstChunk)
		begins, err := in.Peek(firstChunk)
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
		best := trust.BackupKey{}
		for _, k := range keys {
			r, err := trust.NewReader(bytes.NewReader(begins), only(k), header)
			if err != nil {
				continue // the key is for another epoch
			}
			best = k
			if _, err := r.Read(make([]byte, 1)); err == nil || errors.Is(err, io.EOF) {
				break
			}
		}
		return backup.Unseal(only(best))(keyID, in, header)
	}
}

// only returns a key lookup that knows just k.
func only(k trust.BackupKey) func(epoch uint64) (trust.BackupKey, bool) {
	return func(epoch uint64) (trust.BackupKey, bool) { return k, k.Epoch == epoch }
}

// WithKey returns the contents of a file of backup keys, with key added if it is missing. The old
// keys stay, because old backups need them.
func WithKey(path, key string) (string, error) {
	old, err := textfile.Read(path, input.MaxKeyFile)
	if errors.Is(err, fs.ErrNotExist) {
		return key, nil
	}
	if err != nil {
		return "", err
	}
	text := strings.TrimSpace(string(old))
	if text == "" {
		return key, nil
	}
	if _, err := readBackupKeys(path); err != nil {
		return "", err
	}
	for line := range strings.Lines(text) {
		if strings.TrimSpace(line) == key {
			return text, nil
		}
	}
	return text + "\n" + key, nil
}
