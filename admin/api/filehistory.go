package api

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/botnode/botnode/admin/internal/wire"
)

// FileHistory is the answer to GET /v1/files/history. Its times are Unix milliseconds by the cluster's clock.
type FileHistory struct {
	NowMS int64 `json:"now_ms"`
	// Spans are the times of which the nodes have every second's files, the oldest first. Between two of them is a gap.
	Spans []FileSpan `json:"spans,omitempty"`
	// IsCurrent means that the history goes on up to the present files.
	IsCurrent bool `json:"current"`
	// Releases are the moments at which a release took the files over from another, the newest first.
	Releases []FileRelease `json:"releases,omitempty"`
	// Unlisted are the nodes that haven't answered, and may have more.
	Unlisted []UnlistedPlace `json:"unlisted,omitempty"`
}

// FileSpan is a time without a gap in the history of the files.
type FileSpan struct {
	FromMS  int64 `json:"from_ms"`
	UntilMS int64 `json:"until_ms"`
}

// FileRelease is the moment at which a release took the files over.
type FileRelease struct {
	Number uint64 `json:"number"`
	AtMS   int64  `json:"at_ms"`
	// HasWritten means that the files were different when the next release took them over, or are so now.
	HasWritten bool `json:"has_written"`
}

// FileMoment names a moment of the history: the end of the second that Time is in. If Time is zero, it is the moment at
// which the release BeforeRelease last took the files over.
type FileMoment struct {
	Time          time.Time
	BeforeRelease uint64
}

// FileVersionHeader is the header in which a FileVersion comes with the archive of a moment: JSON, escaped as a URL's
// path is.
const FileVersionHeader = "Botnode-File-Version"

// FileVersion describes the files of a moment. The other fields are as in SavedFiles and FileList.
type FileVersion struct {
	AtMS          int64    `json:"at_ms"` // when the files became so, at the latest
	Paths         []string `json:"paths"`
	LeftOut       []string `json:"left_out,omitempty"`
	LastMigration uint64   `json:"last_migration,omitempty"`
	Node          string   `json:"node"`
	Unreplicated  string   `json:"unreplicated,omitempty"`
}

// History says from which moments GetAt can get the files. It also works without a quorum.
func (f FileClient) History(ctx context.Context) (out FileHistory, err error) {
	return out, f.c.get(ctx, "/files/history", nil, &out)
}

// GetAt is like Get, but returns the files of an earlier moment, and all of them if path is "".
func (f FileClient) GetAt(ctx context.Context, m FileMoment, path string) (io.ReadCloser, FileVersion, error) {
	q := url.Values{"path": {path}}
	if m.Time.IsZero() {
		q.Set("before_release", wire.Number(m.BeforeRelease))
	} else {
		q.Set("at_ms", fmt.Sprint(m.Time.UnixMilli()))
	}
	var v FileVersion
	res, err := f.c.open(ctx, call{method: http.MethodGet, path: "/v1/files/history/archive", query: q})
	if err != nil {
		return nil, v, err
	}
	text, err := url.PathUnescape(res.Header.Get(FileVersionHeader))
	if err == nil {
		err = json.Unmarshal([]byte(text), &v)
	}
	if err != nil {
		_ = res.Body.Close() // it is only read
		return nil, v, fmt.Errorf("invalid header %s in the node's answer: %w", FileVersionHeader, err)
	}
	return res.Body, v, nil
}
