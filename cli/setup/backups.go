package setup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/storage/durable"
	"github.com/botnode/botnode/internal/storage/offsite"
)

// This file has the backups leave the hosts: to this computer, and to S3.

// keptBackups is how many backups of each group of occasions stay on this computer: see groupOf.
const keptBackups = 5

// noteTimeout bounds NoteDownload.
const noteTimeout = 5 * time.Second

// dailyVariable is the setting with which the nodes keep a backup for each of the last days.
const dailyVariable = "BOTNODE_BACKUP_DAILY"

// The settings with which the nodes copy backups to S3.
const (
	s3Variable     = "BOTNODE_BACKUP_S3"
	keyIDVariable  = "AWS_ACCESS_KEY_ID"
	secretVariable = "AWS_SECRET_ACCESS_KEY" //nolint:gosec // only a name
	regionVariable = "AWS_REGION"
)

func (r *run) saveBackup(ctx context.Context, s step) error {
	_, err := SaveBackup(ctx, r.client(s.via), r.secrets, api.OccasionSetup)
	return err
}

// KeepsBackupsHere reports whether setup has made a project's cluster, and has not had it copy its backups to S3.
func KeepsBackupsHere(secrets *project.Secrets) bool {
	return secrets.Cluster != "" && secrets.NodeSettings[s3Variable] == ""
}

// SaveBackup saves a backup of a cluster, and its key, in a project's private folder. The client needs the right admin.
func SaveBackup(
	ctx context.Context, client *api.Client, secrets *project.Secrets, occasion string,
) (saved backupfile.Header, err error) {
	dir := secrets.BackupDir()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return saved, err
	}
	keys, err := client.BackupKeys(ctx)
	if err != nil {
		return saved, err
	}
	for _, key := range keys {
		if err := addKey(secrets.BackupKeyFile(), key); err != nil {
			return saved, err
		}
	}
	err = durable.Create(dir, "incomplete-*", func(f *os.File) (string, error) {
		if _, err := client.SaveSnapshotFor(ctx, occasion, f); err != nil {
			return "", err
		}
		saved, err = backupfile.Verify(f)
		return saved.FileName(), err
	})
	if err != nil {
		return saved, err
	}
	if !slices.ContainsFunc(secrets.Machines(), ssh.Host.IsLocalhost) {
		NoteDownload(ctx, client, saved)
	}
	if occasion != api.OccasionBeforeRestore { // the oldest may be the one that is being restored
		removeOldBackups(dir, saved.Cluster)
	}
	return saved, nil
}

// NoteDownload has the cluster's status say that this computer has a backup. If that fails, as without a quorum, the
// status only shows an older one.
func NoteDownload(ctx context.Context, client *api.Client, h backupfile.Header) {
	ctx, cancel := context.WithTimeout(ctx, noteTimeout)
	defer cancel()
	_ = client.NoteDownload(ctx, h.FileName())
}

func removeOldBackups(dir, cluster string) {
	old, _ := filepath.Glob(filepath.Join(dir, "incomplete-*")) // of runs that were killed
	kept := map[string]int{}
	for _, name := range backupsIn(dir, cluster) {
		path := filepath.Join(dir, name)
		group := groupOf(path)
		if kept[group]++; kept[group] > keptBackups {
			old = append(old, path)
		}
	}
	for _, file := range old {
		_ = os.Remove(file) // the next backup tries again
	}
}

// groupOf returns the group in which a backup is counted. An owner who tries restores and rollbacks to get his data
// back must not lose the copies that he has yet to try, nor the state from before his first try.
func groupOf(path string) string {
	f, err := os.Open(path) //nolint:gosec // the project's own file
	if err != nil {
		return ""
	}
	defer func() { _ = f.Close() }() // it was only read
	r, err := backupfile.NewReader(f, nil)
	if err != nil {
		return ""
	}
	switch r.Header.Occasion {
	case api.OccasionBeforeRestore:
		return api.OccasionBeforeRestore
	case api.OccasionRestore, api.OccasionRollback:
		return api.OccasionRestore
	}
	return ""
}

// addKey adds a key to a file of keys. The old keys stay, because old backups need them.
func addKey(file, key string) error {
	old, err := os.ReadFile(file) //nolint:gosec // the project's own file
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	keys := strings.Fields(string(old))
	if slices.Contains(keys, key) {
		return nil
	}
	text := strings.Join(append(keys, key), "\n") + "\n"
	return durable.WriteFile(filepath.Dir(file), filepath.Base(file), []byte(text))
}

// backupsIn returns the names of a cluster's backups in a folder, the newest first.
func backupsIn(dir, cluster string) []string {
	entries, _ := os.ReadDir(dir) // a missing folder has no backups
	var names []string
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return offsite.NewestFirst(cluster, names)
}

// addS3 turns --backup-s3 into settings of the nodes, with this computer's keys for S3. It tries those keys first.
func (r *run) addS3(ctx context.Context) error {
	if r.BackupS3 == "" {
		return nil
	}
	source, err := offsite.FindSource()
	if err != nil {
		return badRequest("the nodes get those keys, so use some that are only for this bucket", "--backup-s3: %v", err)
	}
	keys, err := source.Read(ctx)
	if err != nil {
		return fmt.Errorf("--backup-s3: %w", err)
	}
	if keys.SessionToken != "" {
		return badRequest("set "+keyIDVariable+" and "+secretVariable+" to lasting keys for just this bucket",
			"--backup-s3: the keys from %s expire", source.Name)
	}
	settings := map[string]string{
		s3Variable: r.BackupS3, keyIDVariable: keys.AccessKeyID, secretVariable: keys.SecretAccessKey,
	}
	if region, _ := r.Env(regionVariable); region != "" {
		settings[regionVariable] = region
	}
	bucket, err := bucketOf(settings)
	if err != nil {
		return badRequest("for example https://s3.eu-central-1.amazonaws.com/my-bucket/botnode", "--backup-s3: %v", err)
	}
	if _, err := bucket.Names(ctx, "none"); err != nil {
		return fmt.Errorf("--backup-s3: can't list %s with the keys from %s: %w", r.BackupS3, source.Name, err)
	}
	r.printf("the nodes get the keys for S3 from %s\n", source.Name)
	maps.Copy(settings, r.Settings)
	r.Settings = settings
	return checkText(r.Command, settings)
}

// ProjectBucket returns the bucket to which a project's nodes copy their backups, or nil if they have none.
func ProjectBucket(secrets *project.Secrets) (*offsite.Bucket, error) {
	if secrets.NodeSettings[s3Variable] == "" {
		return nil, nil
	}
	return bucketOf(secrets.NodeSettings)
}

func bucketOf(settings map[string]string) (*offsite.Bucket, error) {
	return offsite.OpenBucket(settings[s3Variable], settings[keyIDVariable], settings[secretVariable],
		settings[regionVariable])
}
