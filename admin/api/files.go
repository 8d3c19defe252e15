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
	Paths     []string `json:"paths"` // those of --files
	Count     int      `json:"count"`
	SizeBytes int64    `json:"size_bytes"`
	// Node has written the files last. Unreplicated says why it has newer ones than these, or is "".
	Node         string `json:"node"`
	Unreplicated string `json:"unreplicated,omitempty"`
	// LastPut is the number of the last put, which waits for the worker's end while PutWaits is set. DroppedPut is
	// that of the last one that couldn't be taken then.
	LastPut    uint64 `json:"last_put"`
	PutWaits   bool   `json:"put_waits"`
	DroppedPut uint64 `json:"dropped_put"`

	Worker Serving `json:"worker,omitzero"`
	Files  []File  `json:"files"` // by path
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

// List lists the files. Like Get, it works without a quorum too, with what the node has.
func (f FileClient) List(ctx context.Context) (out FileList, err error) {
	return out, f.c.get(ctx, "/files", nil, &out)
}

// Summary is a linearizable List whose Files are empty.
func (f FileClient) Summary(ctx context.Context) (out FileList, err error) {
	return out, f.c.get(ctx, "/files", url.Values{"list": {"false"}, "consistency": {"linearizable"}}, &out)
}

// Sums is a linearizable List with each file's sum. It prepares a Put, and is refused if that would be.
func (f FileClient) Sums(ctx context.Context) (out FileList, err error) {
	return out, f.c.get(ctx, "/files/sums", nil, &out)
}

// Get returns one version of a folder, or of a file with SQLite's journals, as a tar archive in gzip. The caller
// closes it.
func (f FileClient) Get(ctx context.Context, path string) (io.ReadCloser, error) {
	q := url.Values{"path": {path}}
	res, err := f.c.open(ctx, call{method: http.MethodGet, path: "/v1/files/archive", query: q})
	if err != nil {
		return nil, err
	}
	return res.Body, nil
}

// Put adds or replaces the files in a tar archive in gzip, which restarts the worker. It needs AdminDeploy, and id is
// as in DeployOptions. Summary shows what becomes of the put with the returned number.
func (f FileClient) Put(ctx context.Context, archive io.Reader, id uint64) (number uint64, err error) {
	return f.c.upload(ctx, "/files", archive, url.Values{"id": {wire.Number(id)}})
}

// AcceptLoss lets the worker go on with the last replicated files, unless their revision has changed.
func (f FileClient) AcceptLoss(ctx context.Context, revision uint64) error {
	return f.c.post(ctx, "/files/accept-loss", wire.ResetFilesRequest{Revision: &revision}, nil)
}

// Forget drops the cluster's copy of the files, unless their revision has changed.
func (f FileClient) Forget(ctx context.Context, revision uint64) error {
	return f.c.post(ctx, "/files/forget", wire.ResetFilesRequest{Revision: &revision}, nil)
}
