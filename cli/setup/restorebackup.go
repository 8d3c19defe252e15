package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/storage/disk"
	"github.com/botnode/botnode/internal/storage/offsite"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/versions"
	nodebackup "github.com/botnode/botnode/node/backup"
)

// This file finds the backup that a restore begins with.

// storedBackup is a backup as a list of files shows it.
type storedBackup struct {
	name, where string
	bytes       int64
	// These are from the name.
	cluster string
	index   uint64
	created time.Time
	// The backup is on that host, or else in that bucket, or else on this computer.
	on     *machine
	bucket *offsite.Bucket
}

// backup is a backup that can be restored.
type backup struct {
	backupfile.Header
	where string
	bytes int64
	// files and release are those of the worker. release is nil if nothing was deployed.
	files     fsm.Files
	release   *fsm.Release
	placement string
	// later are the files from S3 that have taken the place of the backup's own in files, or nil.
	later *versions.Version
	// rolledBackBy is the time of a newer backup in which release is rolled back, or zero.
	rolledBackBy time.Time

	state *fsm.State
	clear io.ReadSeekCloser // the file, decrypted
}

// paths returns the paths that the backup replicates.
func (b *backup) paths() []string { return fileset.Roots(b.files.Paths, b.files.Wanted) }

// filesAt returns the time of b.files.
func (b *backup) filesAt() time.Time {
	if b.later != nil {
		return time.UnixMilli(b.later.At)
	}
	return b.Created
}

func (b *backup) close() {
	if b != nil {
		_ = b.clear.Close() // it is a temporary file
	}
}

// parseStored reads a file's name. ok is false if it isn't that of a backup.
func parseStored(name string, bytes int64) (b storedBackup, ok bool) {
	b = storedBackup{name: name, bytes: bytes, cluster: backupfile.ClusterOf(name)}
	b.index, b.created, ok = backupfile.NamesOf(b.cluster).Parse(name)
	return b, ok && path.Base(name) == name
}

// listBackups collects the backups of all places. After an earlier restore they are of several clusters.
func (r *run) listBackups(ctx context.Context, f *facts) {
	c := &f.remains
	add := func(name string, bytes int64, where string, bucket *offsite.Bucket) {
		if b, ok := parseStored(name, bytes); ok {
			b.where = where
			b.bucket = bucket
			c.backups = append(c.backups, b)
		}
	}
	entries, _ := os.ReadDir(r.secrets.BackupDir()) // a missing folder has no backups
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil {
			add(entry.Name(), info.Size(), r.secrets.BackupDir(), nil)
		}
	}
	for _, h := range c.hosts {
		c.backups = append(c.backups, h.backups...)
	}
	if url := f.settings()[s3Variable]; url != "" {
		bucket, err := bucketOf(f.settings())
		var sizes map[string]int64
		if err == nil {
			sizes, err = bucket.AllSizes(ctx)
		}
		if err != nil {
			c.bucketErr = fmt.Errorf("can't list %s: %w", url, err)
		}
		for name, bytes := range sizes {
			if b, ok := parseStored(name, bytes); ok && r.mayBeOwn(c, b.cluster) {
				add(name, bytes, url, bucket)
			}
		}
	}
	// The empty cluster that an interrupted restore has left saves backups too.
	c.backups = slices.DeleteFunc(c.backups, func(b storedBackup) bool {
		return slices.ContainsFunc(f.members(), func(m *machine) bool { return m.cluster() == b.cluster })
	})
	sortNewestFirst(c.backups)
}

// mayBeOwn reports whether a cluster's backups in S3 count, where other bots may have theirs too. On a computer that
// knows no cluster of the bot, all count, and the key decides.
func (r *run) mayBeOwn(c *remains, cluster string) bool {
	isOfIt := func(b storedBackup) bool { return b.cluster == cluster }
	isNamed := slices.ContainsFunc(c.hosts, func(h *hostRemains) bool {
		return h.isOf(cluster) || slices.ContainsFunc(h.backups, isOfIt)
	})
	return r.secrets.Cluster == "" || cluster == r.secrets.Cluster || isNamed
}

// sortNewestFirst orders the backups of one cluster by their index, since clocks may be wrong. Only the time can tell
// which of two clusters is the later one.
func sortNewestFirst(backups []storedBackup) {
	last := map[string]int64{}
	for _, b := range backups {
		last[b.cluster] = max(last[b.cluster], b.created.Unix())
	}
	slices.SortStableFunc(backups, func(a, b storedBackup) int {
		return cmp.Or(cmp.Compare(last[b.cluster], last[a.cluster]), cmp.Compare(a.cluster, b.cluster),
			cmp.Compare(b.index, a.index), b.created.Compare(a.created))
	})
}

// chooseBackup opens the file of --backup, or else the newest backup that is of use. So a backup that can't be restored
// is found before any change.
func (r *run) chooseBackup(ctx context.Context, f *facts) (b *backup, err error) {
	r.backup.close() // that of an earlier look
	defer func() { r.backup = b }()
	c := &f.remains
	if r.Backup == "" {
		if c.bucketErr != nil { // an older backup from elsewhere would lose data
			return nil, c.bucketErr
		}
		if b, err = r.openNewest(ctx, c, c.backups); err != nil {
			return nil, err
		}
		if err := r.addLaterFiles(ctx, f, b); err != nil {
			b.close()
			return nil, err
		}
		return b, nil
	}
	if b, err = r.openFile(r.Backup, r.Backup); err != nil {
		return nil, fmt.Errorf("%s: %w", r.Backup, err)
	}
	if b.release == nil {
		return b, nil
	}
	newer := slices.DeleteFunc(slices.Clone(c.backups), func(s storedBackup) bool {
		return s.created.Before(b.Created) && (s.cluster != b.Cluster || s.index <= b.Index)
	})
	if later, err := r.openNewest(ctx, c, newer); err == nil { // it is only read for a warning
		defer later.close()
		releases := &workerOf(later.state).Releases
		if same, _ := releases.Get(b.release.Number); hasRolledBack(same, releases.Current, b.release) {
			b.rolledBackBy = later.Created
		}
	}
	return b, nil
}

// hasRolledBack reports whether a later state has gone back from a release. same is that state's release with the same
// number, and current is the number of its current one.
func hasRolledBack(same fsm.Release, current uint64, release *fsm.Release) bool {
	isBefore := current < release.Number // before rules 10, only this shows a rollback
	wasGivenUp := same.WasRolledBack || isBefore || same.State >= fsm.ReleaseCancelled
	return same.ID == release.ID && wasGivenUp
}

const hintKeyFile = "give the file with its key with --key-file"

var (
	errNoRelease = errors.New("it is from before the first deploy")
	errInClear   = errors.New("it isn't encrypted, so it may be anybody's; --backup FILE takes it all the same")
)

// openNewest opens the first of some backups that is of use, and notes in c why the ones before it aren't. A failure
// that may pass, such as that of a download, ends the search, since an older backup would lose data.
func (r *run) openNewest(ctx context.Context, c *remains, backups []storedBackup) (*backup, error) {
	none := errors.New("neither this computer nor the hosts have one that can be used")
	foreign := map[string]bool{} // clusters to which no key fits
	for _, s := range backups {
		if foreign[s.cluster] {
			continue
		}
		b, err := r.openStored(ctx, s)
		if err == nil {
			return b, nil
		}
		if !isLasting(err) {
			return nil, fmt.Errorf("%s in %s: %w", s.name, s.where, err)
		}
		if errors.Is(err, backupfile.ErrSealed) {
			foreign[s.cluster] = s.cluster != r.secrets.Cluster
			none = errs.WithHint(none, hintKeyFile)
			err = errors.New("there is no key for it; --key-file FILE names one")
		}
		c.unusable = append(c.unusable, fmt.Sprintf("%s in %s can't be used: %v", s.name, s.where, err))
	}
	return nil, none
}

// isLasting reports whether an error says that a file is of no use, however often it is tried.
func isLasting(err error) bool {
	lasting := []error{
		backupfile.ErrSealed, backupfile.ErrDamaged, backupfile.ErrNotBackup, fsm.ErrMalformed, versions.ErrDamaged,
		errNoRelease, errInClear,
	}
	return slices.ContainsFunc(lasting, func(kind error) bool { return errors.Is(err, kind) })
}

func (r *run) openStored(ctx context.Context, s storedBackup) (b *backup, err error) {
	if s.on == nil && s.bucket == nil {
		b, err = r.openFile(filepath.Join(s.where, s.name), s.where)
	} else {
		b, err = r.download(ctx, s)
	}
	switch {
	case err != nil:
		return nil, err
	case (s.on != nil || s.bucket != nil) && b.Encryption == backupfile.None && b.Cluster != r.secrets.Cluster:
		err = errInClear
	case r.inGo && !hadSession(b.state), !r.inGo && b.release == nil:
		err = errNoRelease
	default:
		return b, nil
	}
	b.close()
	return nil, err
}

func (r *run) download(ctx context.Context, s storedBackup) (*backup, error) {
	file, err := disk.NewScratch("", "botnode-backup-*")
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // it is a temporary file
	if s.bucket != nil {
		err = s.bucket.Download(ctx, s.name, file)
	} else {
		args := []string{path.Join(s.on.instance.BackupDir(), s.name)}
		err = ssh.Run(ctx, s.on.host, ssh.Script{Text: `cat -- "$1"`, Args: args, Root: true, Stdout: file})
	}
	if err != nil {
		return nil, err
	}
	return r.open(file, s.where)
}

func (r *run) openFile(name, where string) (*backup, error) {
	file, err := os.Open(name) //nolint:gosec // the user's own file
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // it was only read
	return r.open(file, where)
}

// open verifies a backup, decrypts it, and reads its state.
func (r *run) open(file io.ReadSeeker, where string) (b *backup, err error) {
	b = &backup{where: where}
	if b.Header, err = backupfile.Verify(file); err != nil {
		return nil, err
	}
	if b.bytes, err = file.Seek(0, io.SeekEnd); err != nil {
		return nil, err
	}
	if b.clear, err = r.Decrypt(file, r.backupKeyFile()); err != nil {
		return nil, errs.WithHint(err, hintKeyFile)
	}
	// The key comes first, since the version of another bot's backup is no reason to stop.
	if !r.inGo && ownBuild(r.Version).isOlderThan(build{Version: b.Version}) {
		b.close()
		err := fmt.Errorf("it is of botnode %s, which is newer than this one, %s", b.Version, r.Version)
		return nil, errs.WithHint(err, "install that version or a newer one on this computer")
	}
	if err := b.readState(); err != nil {
		b.close()
		return nil, err
	}
	return b, nil
}

// backupKeyFile returns the file with the keys for backups, or "" if there is none, since a backup may need none.
func (r *run) backupKeyFile() string {
	if r.KeyFile == "" && isFile(r.secrets.BackupKeyFile()) {
		return r.secrets.BackupKeyFile()
	}
	return r.KeyFile
}

func (b *backup) readState() error {
	if _, err := b.clear.Seek(0, io.SeekStart); err != nil {
		return err
	}
	read, err := nodebackup.Read(b.clear, nil)
	if err != nil {
		return err
	}
	b.state = read.State
	bot := deployedBot(b.state)
	b.placement = bot.Config.Placement
	b.files = bot.Files
	if release, ok := RestoredRelease(&bot.Releases); ok {
		b.release = &release
	}
	return nil
}

func workerOf(s *fsm.State) *fsm.Worker { return &deployedBot(s).Worker }

// deployedBot returns the bot of a state that has files or releases, or else an empty one.
func deployedBot(s *fsm.State) *fsm.Bot {
	for _, name := range s.BotNames() {
		if b := s.Bot(name); b.Files.Rev != 0 || b.Releases.Rev != 0 {
			return b
		}
	}
	return &fsm.Bot{}
}
