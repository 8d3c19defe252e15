package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/setup"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/storage/offsite"
	"github.com/botnode/botnode/node/backup"
)

// Places in a list of backups, besides those that a node names.
const (
	placeComputer = "this computer"
	placeCluster  = "the cluster"
)

// backupEntry is one row of `botnode backup list`.
type backupEntry struct {
	Name       string    `json:"name"`           // short enough to type
	File       string    `json:"file,omitempty"` // the file name, which commands accept too
	Time       time.Time `json:"time"`
	SizeBytes  int64     `json:"size_bytes"`
	Index      uint64    `json:"index,omitempty"`
	Occasion   string    `json:"occasion"` // see api.OccasionScheduled; "" if it isn't known
	Places     []string  `json:"places"`
	StaleFiles bool      `json:"stale_files,omitempty"` // see api.Backup
	// SavedFiles is set if the entry is no backup, but has only files of the worker.
	SavedFiles *api.SavedFiles `json:"saved_files,omitempty"`
}

// backupListing has the backups that a command can see, and the places that it couldn't ask.
type backupListing struct {
	Backups  []backupEntry       `json:"backups"` // the newest first
	Unlisted []api.UnlistedPlace `json:"unlisted"`
	// clusterErr says why the cluster hasn't answered, or is nil. If it is set, the cluster is first in Unlisted.
	clusterErr error
}

// Sources finds backups on the nodes, in S3, and in the project's private folder on this computer.
type Sources struct {
	*remote.Caller
	client  *api.Client
	keyFile string           // --key-file
	project *project.Secrets // nil outside of a project
}

// NewSources returns the backups of the command's target. It makes no request.
func NewSources(a *remote.Caller, client *api.Client, keyFile string) *Sources {
	_, secrets, _ := a.FindProject(cmp.Or(a.Target.BotFolder, ".")) // findTarget reports a broken one that it needs
	return &Sources{Caller: a, client: client, keyFile: keyFile, project: secrets}
}

// isProjectsCluster reports whether the target, which has this cluster id, is the cluster of the project. With --http
// it may be any other.
func (s *Sources) isProjectsCluster(id string) bool {
	return s.project != nil && (s.Target.BotFolder != "" || s.project.Cluster == id)
}

// list lists all backups. The project's are left out only if another cluster than the project's has answered.
func (s *Sources) list(ctx context.Context) backupListing {
	all, err := s.onCluster(ctx)
	if err != nil {
		all.Unlisted = []api.UnlistedPlace{{Place: placeCluster, Why: err.Error()}}
	}
	if s.isProjectsCluster(all.ClusterID) || err != nil {
		s.addProjects(ctx, &all)
	}
	out := backupListing{Backups: []backupEntry{}, Unlisted: append([]api.UnlistedPlace{}, all.Unlisted...)}
	out.clusterErr = err
	for _, b := range all.Backups {
		out.Backups = append(out.Backups, backupEntry{
			Name: backupfile.ShortName(b.Name), File: b.Name, Time: time.UnixMilli(b.CreatedMS).UTC(),
			SizeBytes: b.SizeBytes, Index: b.Index, Occasion: b.Occasion, Places: b.Places, StaleFiles: b.StaleFiles,
		})
	}
	// The indexes of two clusters can't be compared.
	slices.SortStableFunc(out.Backups, func(x, y backupEntry) int { return y.Time.Compare(x.Time) })
	return out
}

func (s *Sources) onCluster(ctx context.Context) (api.BackupList, error) {
	ctx, cancel := context.WithTimeout(ctx, remote.ReadTimeout)
	defer cancel()
	return s.client.Backups(ctx)
}

// addProjects adds the backups on this computer, and those in the project's bucket that no node has listed. They may be
// of the project's earlier clusters, since `botnode setup --restore` makes a cluster with a new id.
func (s *Sources) addProjects(ctx context.Context, all *api.BackupList) {
	if s.project == nil {
		return
	}
	here, err := backup.ListDir(s.project.BackupDir(), "", placeComputer)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		all.Unlisted = append(all.Unlisted, api.UnlistedPlace{Place: placeComputer, Why: err.Error()})
	}
	all.Backups = backup.Merge(all.Backups, here)
	clusters := []string{s.project.Cluster}
	for _, b := range here {
		clusters = append(clusters, backupfile.ClusterOf(b.Name))
	}
	slices.Sort(clusters)
	clusters = slices.DeleteFunc(slices.Compact(clusters), func(id string) bool { return id == all.ClusterID })
	if err := s.addBucket(ctx, all, clusters); err != nil {
		why := "this computer can't list it: " + err.Error()
		all.Unlisted = append(all.Unlisted, api.UnlistedPlace{Place: backup.PlaceS3, Why: why})
	}
}

func (s *Sources) addBucket(ctx context.Context, all *api.BackupList, clusters []string) error {
	bucket, err := s.bucket()
	if bucket == nil || err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, remote.ReadTimeout)
	defer cancel()
	for _, cluster := range clusters {
		copies, err := backup.ListBucket(ctx, bucket, cluster, all.Backups)
		if err != nil {
			return err
		}
		all.Backups = backup.Merge(all.Backups, copies)
	}
	return nil
}

// bucket returns the project's bucket, or nil.
func (s *Sources) bucket() (*offsite.Bucket, error) {
	if s.project == nil {
		return nil, nil
	}
	return setup.ProjectBucket(s.project)
}

// warnOfUnlisted names the places whose backups are missing from a list.
func warnOfUnlisted(p *terminal.Printer, places []api.UnlistedPlace) {
	for _, u := range places {
		p.Warnf("can't list the backups of %s: %s\n", terminal.Visible(u.Place), terminal.Visible(u.Why))
	}
}

// open reads the backup with a name of the list, or the file at a path. It decrypts the backup, and verifies it.
func (s *Sources) open(ctx context.Context, nameOrPath string) (*backup.Backup, error) {
	f, err := s.fetch(ctx, nameOrPath)
	if err != nil {
		return nil, err
	}
	defer f.close()
	return f.read(backup.Read)
}

// fetch is open for a command that needs the file itself, or can do without its key.
func (s *Sources) fetch(ctx context.Context, nameOrPath string) (*fetchedBackup, error) {
	unseal, err := readBackupKeys(s.keyFile)
	if err != nil {
		return nil, err
	}
	f, err := s.fetchFile(ctx, nameOrPath)
	if err != nil {
		return nil, err
	}
	f.name = nameOrPath
	f.unseal = unseal
	if s.keyFile == "" && f.Encryption != backupfile.None {
		f.unseal = s.findKey(ctx, f)
	}
	return f, nil
}

func (s *Sources) fetchFile(ctx context.Context, nameOrPath string) (*fetchedBackup, error) {
	if isSavedName(nameOrPath) {
		return nil, errs.WithHint(terminal.Usagef("%s has only the bot's files, and is no backup", nameOrPath),
			"`botnode files restore "+nameOrPath+"` puts them back, and `botnode files get PATH --backup "+
				nameOrPath+"` fetches one")
	}
	if _, err := os.Lstat(nameOrPath); err == nil || !backupfile.IsName(nameOrPath) {
		return openBackupFile(nameOrPath)
	}
	if f := s.fetchFromFolder(nameOrPath); f != nil {
		return f, nil
	}
	entry, err := s.find(ctx, nameOrPath)
	if err != nil {
		return nil, err
	}
	f, err := downloadBackup(func(w io.Writer) error {
		_, err := s.client.GetBackup(ctx, entry.File, w)
		return err
	})
	if bucket, _ := s.bucket(); err != nil && bucket != nil && slices.Contains(entry.Places, backup.PlaceS3) {
		f, err = downloadBackup(func(w io.Writer) error { return bucket.Download(ctx, entry.File, w) })
	}
	if err != nil && slices.Contains(entry.Places, placeComputer) { // say what is wrong with that copy
		return openBackupFile(filepath.Join(s.project.BackupDir(), entry.File))
	}
	if err != nil {
		return nil, fmt.Errorf("can't fetch backup %s: %w", nameOrPath, err)
	}
	return f, nil
}

// fetchFromFolder returns the backup with a name if the project's folder has an intact copy, and otherwise nil.
func (s *Sources) fetchFromFolder(name string) *fetchedBackup {
	if s.project == nil {
		return nil
	}
	entries, _ := os.ReadDir(s.project.BackupDir()) // the list reports a folder that can't be read
	for _, e := range entries {
		if e.Name() == name || backupfile.ShortName(e.Name()) == name {
			f, _ := openBackupFile(filepath.Join(s.project.BackupDir(), e.Name()))
			return f
		}
	}
	return nil
}

// find returns the entry of the list that has a name, short or long.
func (s *Sources) find(ctx context.Context, name string) (backupEntry, error) {
	list := s.list(ctx)
	found := slices.DeleteFunc(list.Backups, func(e backupEntry) bool { return e.Name != name && e.File != name })
	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		warnOfUnlisted(s.Printer, list.Unlisted)
		return backupEntry{}, errs.WithHint(terminal.Usagef("%s: no such file or backup", name),
			"`botnode backup list` shows the backups")
	}
	return backupEntry{}, errs.WithHint(terminal.Usagef("two backups have the name %s", name),
		"give the file name: "+found[0].File+" or "+found[1].File)
}
