package api

import (
	"context"
	"io"
	"net/http"
	"net/url"

	"github.com/botnode/botnode/admin/internal/wire"
)

// FileList is the answer to GET /v1/files.
type FileList struct {
	Revision  uint64   `json:"revision"`
	Paths     []string `json:"paths"` // the replicated paths
	Count     int      `json:"count"`
	SizeBytes int64    `json:"size_bytes"`
	// LeftOut are the paths inside Paths that aren't replicated.
	LeftOut []string `json:"left_out,omitempty"`
	// NewPaths are those of Paths whose files the cluster has yet to get, from the node that ran the worker last.
	NewPaths []string `json:"new_paths,omitempty"`
	// PathsWait means that the worker has yet to be stopped for a change of Paths.
	PathsWait bool `json:"paths_wait,omitempty"`
	// Flags has the paths of each running node's --files, by the node's id.
	Flags map[string][]string `json:"flags,omitempty"`
	// Node is the node that has written the files last. If that node has newer files that aren't replicated,
	// Unreplicated says why; otherwise it is "".
	Node         string `json:"node"`
	Unreplicated string `json:"unreplicated,omitempty"`
	// LastPut is the number of the last put (see FileClient.Put). A put is applied only when the worker has exited, and
	// PutWaits is set until then. DroppedPut is the number of the last put that couldn't be applied at that point.
	LastPut    uint64 `json:"last_put"`
	PutWaits   bool   `json:"put_waits"`
	DroppedPut uint64 `json:"dropped_put"`

	Worker Serving `json:"worker,omitzero"`
	Files  []File  `json:"files"` // by path
	// Saved are the earlier versions of the files that the cluster keeps, the oldest first.
	Saved []SavedFiles `json:"saved,omitempty"`
}

// SavedPrefix and a number are the name of saved files.
const SavedPrefix = "saved-"

// The values of SavedFiles.Cause.
const (
	SavedForMigration = "migration"
	SavedForPut       = "put"
	SavedForRestore   = "restore"
)

// SavedFiles are replicated files as they were just before a migration, a put or a restore replaced them.
type SavedFiles struct {
	Name  string `json:"name"`
	Cause string `json:"cause"`
	// Release is the release whose migration it was. Put is the number of the put or the restore: see FileList.LastPut.
	Release uint64 `json:"release,omitempty"`
	Put     uint64 `json:"put,omitempty"`
	// LastMigration is the newest release whose migration had succeeded at that time, or 0.
	LastMigration uint64 `json:"last_migration,omitempty"`
	CreatedMS     int64  `json:"created_ms"` // 0 in the first moments
	Count         int    `json:"count"`
	SizeBytes     int64  `json:"size_bytes"`
	// Paths are the paths of which all files were saved. A put has none, since it replaces only single files.
	Paths []string `json:"paths,omitempty"`
	// LeftOut are the paths inside Paths that weren't replicated then.
	LeftOut []string `json:"left_out,omitempty"`
	// FirstPath is the path of the first saved file.
	FirstPath string `json:"first_path"`
}

// File is a replicated file of a worker.
type File struct {
	Path string `json:"path"`
	// RawPath is set if the path isn't UTF-8, which JSON can't carry as text.
	RawPath   []byte `json:"raw_path,omitempty"`
	Kind      string `json:"kind"` // file, executable, folder, link
	SizeBytes int64  `json:"size_bytes"`
	Sum       string `json:"sum,omitempty"` // of the contents; only from FileClient.Sums
}

// Files returns the client of the worker's replicated files.
func (c *Client) Files() FileClient { return FileClient{c} }

// FileClient calls the routes of a worker's replicated files.
type FileClient struct{ c *Client }

// List lists the files. Like Get, it also works without a quorum, and then shows what the node has.
func (f FileClient) List(ctx context.Context) (out FileList, err error) {
	return out, f.c.get(ctx, "/files", nil, &out)
}

// Summary is a linearizable List whose Files are empty.
func (f FileClient) Summary(ctx context.Context) (out FileList, err error) {
	return out, f.c.get(ctx, "/files", url.Values{"list": {"false"}, "consistency": {"linearizable"}}, &out)
}

// Saved returns only FileList.Saved. Like List, it also works without a quorum.
func (f FileClient) Saved(ctx context.Context) ([]SavedFiles, error) {
	var out FileList
	err := f.c.get(ctx, "/files", url.Values{"list": {"false"}}, &out)
	return out.Saved, err
}

// Sums is like List, but is linearizable and includes each file's checksum. It is meant to precede Put, and fails if
// the cluster would refuse the Put.
func (f FileClient) Sums(ctx context.Context) (out FileList, err error) {
	return out, f.c.get(ctx, "/files/sums", nil, &out)
}

// Get returns a folder, or a file together with its SQLite journals, as a gzipped tar archive. All files in the archive
// are from the same revision. The caller closes the archive.
func (f FileClient) Get(ctx context.Context, path string) (io.ReadCloser, error) {
	return f.archive(ctx, url.Values{"path": {path}})
}

// GetSaved is like Get, but returns all files of the SavedFiles with a name.
func (f FileClient) GetSaved(ctx context.Context, name string) (io.ReadCloser, error) {
	return f.archive(ctx, url.Values{"saved": {name}})
}

func (f FileClient) archive(ctx context.Context, q url.Values) (io.ReadCloser, error) {
	res, err := f.c.open(ctx, call{method: http.MethodGet, path: "/v1/files/archive", query: q})
	if err != nil {
		return nil, err
	}
	return res.Body, nil
}

// Put adds or replaces the files that are in a gzipped tar archive, and thereby restarts the worker. The files
// are replicated from then on. Put needs AdminDeploy. id makes the call safe to repeat, like DeployOptions.ID. Put
// returns the number of the put, which Summary then reports in FileList.LastPut or FileList.DroppedPut.
func (f FileClient) Put(ctx context.Context, archive io.Reader, id uint64) (number uint64, err error) {
	return f.c.upload(ctx, "/files", archive, url.Values{"id": {wire.Number(id)}})
}

// PlanRestore is to Restore what Sums is to Put.
func (f FileClient) PlanRestore(ctx context.Context) (out FileList, err error) {
	return out, f.c.get(ctx, "/files/restore", nil, &out)
}

// Restore is Put, but also removes the files in paths that the archive lacks, except for symbolic links. Like the
// restore of a backup, it needs AdminAll, and nodes that accept deploys or have the paths in --files.
func (f FileClient) Restore(ctx context.Context, archive io.Reader, id uint64, paths []string) (uint64, error) {
	return f.c.upload(ctx, "/files/restore", archive, url.Values{"id": {wire.Number(id)}, "replace": paths})
}

// Add has the cluster replicate further paths, and thereby restarts the worker. Their files are taken from the node
// that ran the worker last. Summary lists the paths in FileList.NewPaths until then.
func (f FileClient) Add(ctx context.Context, paths ...string) error {
	return f.c.post(ctx, "/files/add", wire.PathsRequest{Paths: paths}, nil)
}

// Remove ends the replication of paths, and thereby restarts the worker. The cluster drops its copy of their files.
// A path inside a replicated folder is left out from then on, until Add names it.
func (f FileClient) Remove(ctx context.Context, paths ...string) error {
	return f.c.post(ctx, "/files/remove", wire.PathsRequest{Paths: paths}, nil)
}

// AcceptLoss gives up the writes that weren't replicated, and lets the worker go on with the last replicated files. It
// fails if the files no longer have the given revision.
func (f FileClient) AcceptLoss(ctx context.Context, revision uint64) error {
	return f.c.post(ctx, "/files/accept-loss", wire.ResetFilesRequest{Revision: &revision}, nil)
}

// Forget drops the cluster's copy of the files. It fails if the files no longer have the given revision.
func (f FileClient) Forget(ctx context.Context, revision uint64) error {
	return f.c.post(ctx, "/files/forget", wire.ResetFilesRequest{Revision: &revision}, nil)
}
