package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/disk"
	"github.com/botnode/botnode/internal/errs"
	"github.com/botnode/botnode/internal/offsite"
)

// openBackup finds the backup to restore, and decrypts it. So a backup that is of no use is refused before any change.
func (r *run) openBackup(ctx context.Context, settings map[string]string) (*backup, error) {
	file, where, err := r.findBackup(ctx, settings)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // it was only read
	header, err := verified(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", where, err)
	}
	keyFile := cmp.Or(r.KeyFile, r.secrets.BackupKeyFile())
	if r.KeyFile == "" && !isFile(keyFile) {
		keyFile = "" // the backup may need none
	}
	if r.backup != nil {
		_ = r.backup.Close() // that of an earlier look
	}
	if r.backup, err = r.Decrypt(file, keyFile); err != nil {
		return nil, errs.WithHint(fmt.Errorf("%s: %w", where, err), "give the file with its key with --key-file")
	}
	return &backup{Header: header, where: where}, nil
}

// findBackup opens the file of --backup, or else the newest backup of the project's cluster, here or in S3.
func (r *run) findBackup(ctx context.Context, settings map[string]string) (io.ReadSeekCloser, string, error) {
	if r.Backup != "" {
		file, err := os.Open(r.Backup)
		return file, r.Backup, err
	}
	if r.secrets.Cluster == "" {
		return nil, "", errors.New("this computer has never set up this bot")
	}
	dir := r.secrets.BackupDir()
	here := backupsIn(dir, r.secrets.Cluster)
	var bucket *offsite.Bucket
	var there []string
	if settings[s3Variable] != "" {
		var err error
		if bucket, err = bucketOf(settings); err == nil {
			there, err = bucket.Names(ctx, r.secrets.Cluster)
		}
		if err != nil { // an older backup from here would silently lose data
			return nil, "", fmt.Errorf("can't list %s: %w", settings[s3Variable], err)
		}
	}
	all := offsite.NewestFirst(r.secrets.Cluster, slices.Concat(here, there))
	if len(all) == 0 {
		return nil, "", fmt.Errorf("%s has none of cluster %s", dir, r.secrets.Cluster)
	}
	if slices.Contains(here, all[0]) {
		file, err := os.Open(filepath.Join(dir, all[0])) //nolint:gosec // the project's own file
		return file, dir, err
	}
	file, err := disk.NewScratch("", "botnode-backup-*")
	if err != nil {
		return nil, "", err
	}
	if err := bucket.Download(ctx, all[0], file); err != nil {
		return nil, "", errors.Join(err, file.Close())
	}
	return file, settings[s3Variable], nil
}

func (r *run) restore(ctx context.Context, s step) error {
	if err := r.awaitAll(ctx, s.via); err != nil {
		return err
	}
	client := r.client(s.via)
	from := r.found.backup
	origin, err := client.FindOrigin(ctx, api.Origin{Cluster: from.Cluster, Addrs: from.Addrs, TLS: from.TLS})
	if err != nil {
		return err
	}
	if origin.Addr != "" {
		err := fmt.Errorf("%w: the backup's cluster still runs at %s, and both would answer each command",
			errs.ErrRefused, origin.Addr)
		return errs.WithHint(err, "run `systemctl disable --now botnode` on its machines")
	}
	if err := checkNeverServed(ctx, client); err != nil {
		return err
	}
	size, err := r.backup.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	if _, err := r.backup.Seek(0, io.SeekStart); err != nil {
		return err
	}
	_, err = client.RestoreSnapshot(ctx, io.NopCloser(r.backup), size, api.RestoreOptions{})
	return err
}
