package filehistory

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/versions"
	"github.com/botnode/botnode/node/peers"
)

// The kinds of request by which a node reads the history of another.
const (
	spansKind = "file-spans"
	pieceKind = "file-piece"
)

const (
	// syncTimeout is short, since the history is also read without a quorum.
	syncTimeout  = time.Second
	spansTimeout = 5 * time.Second
	pieceTimeout = 30 * time.Second
)

var _ admin.FileHistory = (*History)(nil)

// Handlers returns the handlers of other nodes' requests, by kind.
func (h *History) Handlers() map[string]peers.Handler {
	return map[string]peers.Handler{spansKind: h.answerSpans, pieceKind: h.answerPiece}
}

func (h *History) answerSpans(ctx context.Context, req peers.Request) (peers.Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	hasAll := h.State.Sync(ctx) == nil
	spans := h.Store.Spans(req.Bot)
	for i := range spans {
		if spans[i].IsCurrent && hasAll {
			spans[i].Until = math.MaxInt64
		}
	}
	return peers.Answer{Spans: spans}, nil
}

func (h *History) answerPiece(_ context.Context, req peers.Request) (a peers.Answer, err error) {
	a.Piece, a.Next, err = h.Store.Piece(req.Span, req.Offset)
	return a, err
}

// nodeSpan is a span of one node's history.
type nodeSpan struct {
	versions.Span
	node string
}

// spans returns the spans of all nodes, and the nodes that haven't answered.
//
// The span that begins at the highest index comes first. It has the fewest patches to apply, and if a clock was set
// back, a time so means its last occurrence. Among equals, this node's comes first.
func (h *History) spans(ctx context.Context, bot string) (all []nodeSpan, unlisted []api.UnlistedPlace) {
	ctx, cancel := context.WithTimeout(ctx, spansTimeout)
	defer cancel()
	request := func(string) peers.Request { return peers.Request{Kind: spansKind, Bot: bot} }
	for _, r := range h.Peers.AskAll(ctx, append([]string{h.ID}, h.Peers.Others()...), h.answerSpans, request) {
		if r.Err != nil {
			unlisted = append(unlisted, api.UnlistedPlace{Place: "node " + r.Node, Why: r.Err.Error()})
		}
		for _, span := range r.Spans {
			all = append(all, nodeSpan{span, r.Node})
		}
	}
	slices.SortStableFunc(all, func(x, y nodeSpan) int { return cmp.Compare(y.FirstIndex, x.FirstIndex) })
	return all, unlisted
}

// DescribeFileHistory implements admin.FileHistory.
func (h *History) DescribeFileHistory(ctx context.Context, bot string) api.FileHistory {
	spans, unlisted := h.spans(ctx, bot)
	out := api.FileHistory{NowMS: time.Now().UnixMilli(), Unlisted: unlisted}
	var sum fileset.Sum
	_, _ = h.State.Bot(bot, func(b *fsm.Bot) { sum = b.FilesOutsideMigration().Sum() }) // the caller has found the bot
	for _, r := range releasesOf(spans) {
		out.Releases = append(out.Releases, api.FileRelease{Number: r.Number, AtMS: r.At, HasWritten: r.Sum != sum})
		sum = r.Sum
	}
	slices.SortFunc(spans, func(x, y nodeSpan) int { return cmp.Compare(x.From, y.From) })
	for _, span := range spans {
		until := span.Until
		if until == math.MaxInt64 {
			until = max(out.NowMS, span.From)
			out.IsCurrent = true
		}
		// A version is the last of its second, so a gap within one second lacks none.
		if last := len(out.Spans) - 1; last >= 0 && span.From/1000 <= (out.Spans[last].UntilMS+1)/1000 {
			out.Spans[last].UntilMS = max(out.Spans[last].UntilMS, until)
		} else {
			out.Spans = append(out.Spans, api.FileSpan{FromMS: span.From, UntilMS: until})
		}
	}
	return out
}

// releasesOf returns the moments at which releases took the files over, the newest first.
func releasesOf(spans []nodeSpan) (all []versions.Release) {
	for _, span := range spans {
		all = append(all, span.Releases...)
	}
	slices.SortFunc(all, func(x, y versions.Release) int { return cmp.Compare(y.Index, x.Index) })
	return slices.CompactFunc(all, func(x, y versions.Release) bool { return x.Index == y.Index })
}

// FilesAt implements admin.FileHistory.
func (h *History) FilesAt(ctx context.Context, bot string, m api.FileMoment) (versions.Version, error) {
	spans, unlisted := h.spans(ctx, bot)
	at := m.Time.Truncate(time.Second).UnixMilli() + 999
	lacks := func(span nodeSpan) bool { return at < span.From || at > span.Until }
	isTooLate := func(v *versions.Version) bool { return v.At > at }
	what := "from " + m.Time.UTC().Format(time.DateTime) + " UTC"
	if m.Time.IsZero() {
		var index uint64
		releases := releasesOf(spans)
		isWanted := func(r versions.Release) bool { return r.Number == m.BeforeRelease }
		if i := slices.IndexFunc(releases, isWanted); i >= 0 {
			index = releases[i].Index
		}
		lacks = func(span nodeSpan) bool {
			return !slices.ContainsFunc(span.Releases, func(r versions.Release) bool { return r.Index == index })
		}
		isTooLate = func(v *versions.Version) bool { return v.Index > index }
		what = fmt.Sprint("from before release ", m.BeforeRelease)
	}
	var failures error
	for _, span := range slices.DeleteFunc(spans, lacks) {
		v, err := h.read(ctx, span, isTooLate)
		if err == nil {
			return v, nil
		}
		failures = errors.Join(failures, fmt.Errorf("node %s: %w", span.node, err))
	}
	switch {
	case failures != nil:
		return versions.Version{}, fmt.Errorf("%w: can't read the files %s: %w", errs.ErrNotReady, what, failures)
	case len(unlisted) > 0:
		what += fmt.Sprintf(", unless %s has them: %s", unlisted[0].Place, unlisted[0].Why)
	}
	return versions.Version{}, fmt.Errorf("%w: the history has no files %s", errs.ErrNotFound, what)
}

// read returns the last version of a span that isn't too late.
func (h *History) read(
	ctx context.Context, span nodeSpan, isTooLate func(*versions.Version) bool,
) (versions.Version, error) {
	req := peers.Request{Kind: pieceKind, Span: versions.Span{Segment: span.Segment, Size: span.Size}}
	stream := span.Stream(func(offset int64) ([]byte, int64, error) {
		ctx, cancel := context.WithTimeout(ctx, pieceTimeout)
		defer cancel()
		req.Offset = offset
		r := h.Peers.AskAll(ctx, []string{span.node}, h.answerPiece, func(string) peers.Request { return req })[0]
		return r.Piece, r.Next, r.Err
	})
	return versions.Read(stream, versions.Version{}, isTooLate)
}
