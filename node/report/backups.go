package report

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/node/backup"
	"github.com/botnode/botnode/node/peers"
)

// The kinds of request by which a node reads the backups of another.
const (
	backupsKind = "backups"
	pieceKind   = "backup-piece"
)

const (
	// pieceSize is how much of a backup one request gets. The link also carries the cluster's other requests, which
	// would have to wait behind a large piece.
	pieceSize    = 256 << 10
	pieceTimeout = 30 * time.Second
	// nodesTimeout and bucketTimeout bound the two steps of a listing.
	nodesTimeout  = 3 * time.Second
	bucketTimeout = 10 * time.Second
)

// Catalog finds the cluster's backups in the --backup-dir of all nodes, and in this node's bucket.
type Catalog struct {
	ID        string // this node's id
	ClusterID func() string
	Schedule  backup.Schedule
	Peers     *peers.Peers
}

var _ admin.Catalog = (*Catalog)(nil)

// Handlers returns the handlers of other nodes' requests, by kind.
func (c *Catalog) Handlers() map[string]peers.Handler {
	return map[string]peers.Handler{backupsKind: c.answerList, pieceKind: c.answerPiece}
}

// ListBackups implements admin.Catalog.
func (c *Catalog) ListBackups(ctx context.Context) (api.BackupList, error) {
	if c.ClusterID() == "" {
		return api.BackupList{}, errs.ErrNotInCluster
	}
	list := c.OnNodes(ctx)
	if c.Schedule.Bucket == nil {
		return list, nil
	}
	ctx, cancel := context.WithTimeout(ctx, bucketTimeout)
	defer cancel()
	var copies []api.Backup
	bucket, err := c.Schedule.Bucket.Open(ctx)
	if err == nil {
		copies, err = backup.ListBucket(ctx, bucket, list.ClusterID, list.Backups)
	}
	if err != nil {
		why := fmt.Sprintf("node %s can't list %s: %v", c.ID, c.Schedule.Bucket, err)
		list.Unlisted = append(list.Unlisted, api.UnlistedPlace{Place: backup.PlaceS3, Why: why})
	}
	list.Backups = backup.Merge(list.Backups, copies)
	return list, nil
}

// Names returns the names of the backups that the nodes have, or have removed to leave room on their disks.
func (c *Catalog) Names(ctx context.Context) []string {
	list, names := c.askNodes(ctx)
	for _, b := range list.Backups {
		names = append(names, b.Name)
	}
	return names
}

// OnNodes is ListBackups without the bucket.
func (c *Catalog) OnNodes(ctx context.Context) api.BackupList {
	list, _ := c.askNodes(ctx)
	return list
}

func (c *Catalog) askNodes(ctx context.Context) (list api.BackupList, thinned []string) {
	ctx, cancel := context.WithTimeout(ctx, nodesTimeout)
	defer cancel()
	list = api.BackupList{ClusterID: c.ClusterID(), Unlisted: []api.UnlistedPlace{}}
	request := func(string) peers.Request { return peers.Request{Kind: backupsKind} }
	for _, r := range c.Peers.AskAll(ctx, c.Peers.Nodes(), c.answerList, request) {
		thinned = append(thinned, r.Thinned...)
		list.Backups = append(list.Backups, r.Backups...)
		var missing api.UnlistedPlace
		switch {
		case r.Err != nil:
			missing = api.UnlistedPlace{Place: backup.PlaceNode + r.Node, Why: r.Err.Error()}
		case r.Bucket != "" && r.Bucket != c.bucket():
			why := fmt.Sprintf("node %s has --backup-s3 %s, but the node that was asked hasn't", r.Node, r.Bucket)
			missing = api.UnlistedPlace{Place: backup.PlaceS3, Why: why}
		default:
			continue
		}
		list.Unlisted = append(list.Unlisted, missing)
	}
	list.Backups = backup.Merge(list.Backups)
	return list, thinned
}

// bucket returns this node's --backup-s3, or "".
func (c *Catalog) bucket() string {
	if c.Schedule.Bucket == nil {
		return ""
	}
	return c.Schedule.Bucket.String()
}

func (c *Catalog) answerList(context.Context, peers.Request) (a peers.Answer, err error) {
	a.Bucket = c.bucket()
	if cluster := c.ClusterID(); cluster != "" && c.Schedule.Dir != "" {
		a.Backups, err = backup.ListDir(c.Schedule.Dir, cluster, backup.PlaceNode+c.ID)
		a.Thinned = backup.Thinned(c.Schedule.Dir, cluster)
	}
	return a, err
}

// checkName refuses all but the file names of this cluster's backups. So a name is never a path, nor the backup of
// another cluster that shares the folder.
func (c *Catalog) checkName(name string) error {
	if _, _, ok := backupfile.NamesOf(c.ClusterID()).Parse(name); !ok {
		return fmt.Errorf("%w: %q is not the file name of a backup of this cluster", errs.ErrBadRequest, name)
	}
	return nil
}

func (c *Catalog) answerPiece(_ context.Context, req peers.Request) (peers.Answer, error) {
	if err := c.checkName(req.File); err != nil {
		return peers.Answer{}, err
	}
	path := filepath.Join(c.Schedule.Dir, req.File)
	if info, err := os.Lstat(path); c.Schedule.Dir == "" || err != nil || !info.Mode().IsRegular() {
		return peers.Answer{}, fmt.Errorf("node %s has no backup %s", c.ID, req.File)
	}
	f, err := os.Open(path) //nolint:gosec // the name has been checked
	if err != nil {
		return peers.Answer{}, err
	}
	defer func() { _ = f.Close() }() // it was only read
	piece := make([]byte, pieceSize)
	n, err := f.ReadAt(piece, req.Offset)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return peers.Answer{Piece: piece[:n]}, err
}

// CopyBackup implements admin.Catalog. It prefers this node's own file to another node's, and that to the bucket's.
func (c *Catalog) CopyBackup(ctx context.Context, name string, w io.Writer) error {
	if err := c.checkName(name); err != nil {
		return err
	}
	list := c.OnNodes(ctx)
	if backup.Find(list.Backups, name) == nil && c.Schedule.Bucket != nil {
		var err error
		if list, err = c.ListBackups(ctx); err != nil {
			return err
		}
	}
	found := backup.Find(list.Backups, name)
	switch {
	case found == nil && len(list.Unlisted) > 0:
		return fmt.Errorf("%w: backup %s wasn't found, but %s couldn't be asked: %s",
			errs.ErrNotReady, name, list.Unlisted[0].Place, list.Unlisted[0].Why)
	case found == nil:
		return fmt.Errorf("%w: there is no backup %s", errs.ErrNotFound, name)
	case slices.Contains(found.Places, backup.PlaceNode+c.ID):
		return c.copyFromNode(ctx, c.ID, name, w)
	case found.Places[0] != backup.PlaceS3:
		return c.copyFromNode(ctx, strings.TrimPrefix(found.Places[0], backup.PlaceNode), name, w)
	}
	bucket, err := c.Schedule.Bucket.Open(ctx)
	if err != nil {
		return err
	}
	return bucket.Download(ctx, name, w)
}

func (c *Catalog) copyFromNode(ctx context.Context, id, name string, w io.Writer) error {
	req := peers.Request{Kind: pieceKind, File: name}
	for {
		once, cancel := context.WithTimeout(ctx, pieceTimeout)
		r := c.Peers.AskAll(once, []string{id}, c.answerPiece, func(string) peers.Request { return req })[0]
		cancel()
		if r.Err != nil {
			return fmt.Errorf("%w: can't read the backup from node %s: %w", errs.ErrNotReady, id, r.Err)
		}
		if len(r.Piece) == 0 {
			return nil
		}
		if _, err := w.Write(r.Piece); err != nil {
			return err
		}
		req.Offset += int64(len(r.Piece))
	}
}
