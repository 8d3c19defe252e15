package backup

import (
	"bufio"
	"errors"
	"io"
	"os"

	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/storage/disk"
	"github.com/botnode/botnode/node/backup"
)

// fetchedBackup is a backup on this computer's disk, whose checksums have been verified.
type fetchedBackup struct {
	backupfile.Header
	name   string // as the user has given it
	file   io.ReadSeekCloser
	size   int64
	unseal backupfile.Unseal // nil if no key was found, or none is needed
}

func openBackupFile(path string) (*fetchedBackup, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, &terminal.UsageError{Err: err}
	}
	f, err := checkBackup(file)
	if err != nil {
		return nil, terminal.FileError(path, err)
	}
	return f, nil
}

// downloadBackup has write fill a temporary file, which disappears when it is closed.
func downloadBackup(write func(io.Writer) error) (*fetchedBackup, error) {
	file, err := disk.NewScratch("", "botnode-backup-*")
	if err != nil {
		return nil, err
	}
	if err := write(file); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return checkBackup(file)
}

// checkBackup verifies a file's checksums. After an error the file is closed.
func checkBackup(file io.ReadSeekCloser) (*fetchedBackup, error) {
	f := &fetchedBackup{file: file}
	var err error
	if f.Header, err = backupfile.Verify(file); err == nil {
		f.size, err = file.Seek(0, io.SeekEnd)
	}
	if err != nil {
		f.close()
		return nil, err
	}
	return f, nil
}

func (f *fetchedBackup) close() { _ = f.file.Close() } // it was only read, or is temporary

// rewound returns the file, to be read from its start.
func (f *fetchedBackup) rewound() (io.Reader, error) {
	_, err := f.file.Seek(0, io.SeekStart)
	return struct{ io.Reader }{f.file}, err // without Close, which an HTTP request would call
}

// backupReader is backup.Read or backup.Preview.
type backupReader func(io.Reader, backupfile.Unseal) (*backup.Backup, error)

// read decrypts the backup, and decodes its state.
func (f *fetchedBackup) read(decode backupReader) (*backup.Backup, error) {
	file, err := f.rewound()
	if err != nil {
		return nil, err
	}
	b, err := decode(bufio.NewReaderSize(file, 1<<20), f.unseal)
	if errors.Is(err, backupfile.ErrSealed) {
		return nil, errs.WithHint(terminal.FileError(f.name, err),
			"save the key with `botnode tls backup-key --out backup.key`, and pass `--key-file backup.key`")
	}
	if err != nil {
		return nil, terminal.FileError(f.name, err)
	}
	return b, nil
}

// decrypt replaces the file by a temporary one that isn't encrypted.
func (f *fetchedBackup) decrypt() error {
	plain, err := unsealToTemp(f.file, f.unseal)
	if err != nil {
		return terminal.FileError(f.name, err)
	}
	f.close()
	f.file = plain
	f.size, err = plain.Seek(0, io.SeekEnd)
	return err
}
