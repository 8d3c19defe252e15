package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"net/url"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/filelist"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/versions"
)

// FileHistory finds earlier versions of a worker's files on all nodes.
type FileHistory interface {
	// DescribeFileHistory says which moments the nodes have.
	DescribeFileHistory(ctx context.Context, bot string) api.FileHistory
	// FilesAt returns the files of a moment, or errs.ErrNotFound if no node has that moment.
	FilesAt(ctx context.Context, bot string, m api.FileMoment) (versions.Version, error)
}

func (r fileRoutes) describeHistory(q *request) error {
	bot, err := q.viewFiles(func(*fsm.Bot) error { return nil })
	if err != nil {
		return err
	}
	return q.json(r.history.DescribeFileHistory(q.Context(), bot))
}

func (r fileRoutes) getFromHistory(q *request) error {
	m, err := q.fileMoment()
	if err != nil {
		return err
	}
	bot, err := q.viewFiles(func(*fsm.Bot) error { return nil })
	if err != nil {
		return err
	}
	q.clearDeadlines()
	v, err := r.history.FilesAt(q.Context(), bot, m)
	q.extendDeadline()
	path := q.URL.Query().Get("path")
	if err == nil && path != "" {
		v.Set, err = filelist.Select(v.Set, path)
	}
	if err != nil {
		return err
	}
	about, err := json.Marshal(api.FileVersion{
		AtMS: v.At, Paths: v.Paths, LeftOut: v.LeftOut, LastMigration: v.LastMigration,
		Node: v.Node, Unreplicated: v.Unreplicated,
	})
	if err != nil {
		return err
	}
	r.log.Info("worker's earlier files read by an operator",
		zap.String("path", path), zap.Uint64("index", v.Index), zap.String("by", q.sender()))
	q.w.Header().Set(api.FileVersionHeader, url.PathEscape(string(about)))
	return q.sendArchive(v.Set)
}

// fileMoment returns the moment that the request's parameters name.
func (q *request) fileMoment() (m api.FileMoment, err error) {
	ms, badTime := q.number("at_ms")
	m.BeforeRelease, err = q.number("before_release")
	if err := cmp.Or(q.onlyParameters("at_ms", "before_release", "path"), badTime, err); err != nil {
		return m, err
	}
	hasTime := q.URL.Query().Get("at_ms") != ""
	hasRelease := q.URL.Query().Get("before_release") != ""
	if hasTime == hasRelease {
		return m, fmt.Errorf("%w: give either at_ms or before_release", errs.ErrBadRequest)
	}
	if hasTime {
		m.Time = time.UnixMilli(int64(min(ms, math.MaxInt64/2)))
	}
	return m, nil
}
