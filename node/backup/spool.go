package backup

import (
	"errors"
	"io"

	"github.com/botnode/botnode/internal/storage/datakey"
	"github.com/botnode/botnode/internal/storage/disk"
	"github.com/botnode/botnode/trust"
)

// spool is a temporary file that is written once, then read, and gone once it is closed or the process ends. Its blocks
// stay on the disk after that, so the file is encrypted, under a key that is stored nowhere.
type spool struct {
	file   *disk.Scratch
	key    trust.BackupKey
	stream io.WriteCloser
}

func newSpool(dir string) (*spool, error) {
	f, err := disk.NewScratch(dir, "restore-*.tmp")
	if err != nil {
		return nil, err
	}
	s := &spool{file: f, key: trust.BackupKey{Key: datakey.New().Derive("spool")}}
	if s.stream, err = trust.NewWriter(f, s.key, nil); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return s, nil
}

// Write implements io.Writer.
func (s *spool) Write(b []byte) (int, error) { return s.stream.Write(b) }

// reader ends the writing, and returns what was written.
func (s *spool) reader() (io.Reader, error) {
	if err := s.stream.Close(); err != nil {
		return nil, err
	}
	if _, err := s.file.Seek(0, io.SeekStart); err != nil {
		return nil, err
	}
	return trust.NewReader(s.file, func(uint64) (trust.BackupKey, bool) { return s.key, true }, nil)
}

// Close removes the file.
func (s *spool) Close() error { return s.file.Close() }
