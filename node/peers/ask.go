package peers

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/versions"
	"github.com/botnode/botnode/node/status"
	"github.com/botnode/botnode/transport"
)

// ErrStarting is returned while a node is being assembled.
var ErrStarting = errors.New("the node is starting")

// Request is a request from node to node about the cluster itself. Where a field's comment begins with a word and a
// colon, that word is the kind of request that uses the field.
type Request struct {
	Kind        string `json:"kind"` // selects the Handler
	ID          string `json:"id,omitempty"`
	Addr        string `json:"addr,omitempty"`
	Incarnation uint64 `json:"incarnation,omitempty"`
	ClusterID   string `json:"cluster_id,omitempty"`
	Forwarded   bool   `json:"forwarded,omitempty"`
	Prepare     bool   `json:"prepare,omitempty"` // join: decide and name the rules, but don't admit yet
	Index       uint64 `json:"index,omitempty"`   // hash: the hash point
	Rules       uint64 `json:"rules,omitempty"`   // join: the newest rules that the joiner knows
	Seconds     int    `json:"seconds,omitempty"` // debug: duration of the CPU profile

	After *status.Cursor `json:"after,omitempty"` // watch, ledger: return what came after this cursor
	Query *story.Query   `json:"query,omitempty"` // stories
	Logs  *botlog.Query  `json:"logs,omitempty"`  // logs

	File   string `json:"file,omitempty"`   // backup-piece: the backup's file name
	Offset int64  `json:"offset,omitempty"` // backup-piece, file-piece: where the piece begins

	Bot  string        `json:"bot,omitempty"` // file-spans
	Span versions.Span `json:"span,omitzero"` // file-piece
}

// Answer answers a Request. A refusal is an answer, too.
type Answer struct {
	ClusterID string          `json:"cluster_id,omitempty"`
	Index     uint64          `json:"index,omitempty"` // log index that a joiner must apply
	Rules     uint64          `json:"rules,omitempty"` // join: the rules in force
	Refused   string          `json:"refused,omitempty"`
	Hint      string          `json:"hint,omitempty"`
	Retryable bool            `json:"retryable,omitempty"`
	Removed   bool            `json:"removed,omitempty"` // member: the node has been removed
	Report    *status.Report  `json:"report,omitempty"`
	Hash      *fsm.Digest     `json:"hash,omitempty"`
	Examined  *Examination    `json:"examined,omitempty"`
	Watch     *status.Update  `json:"watch,omitempty"`
	Periods   *status.Periods `json:"periods,omitempty"`
	Debug     []byte          `json:"debug,omitempty"`
	Stories   *story.Result   `json:"stories,omitempty"`
	Logs      *botlog.Result  `json:"logs,omitempty"`
	Backups   []api.Backup    `json:"backups,omitempty"`
	Bucket    string          `json:"bucket,omitempty"` // backups: the node's --backup-s3
	Piece     []byte          `json:"piece,omitempty"`  // backup-piece: empty at the end of the file
	// Thinned, for backups, names those that the node has removed to leave room on its disk.
	Thinned []string `json:"thinned,omitempty"`

	Spans []versions.Span `json:"spans,omitempty"` // file-spans
	Next  int64           `json:"next,omitempty"`  // file-piece: the offset of the piece after Piece
}

// Examination is an api.Examination with the node's clock.
type Examination struct {
	api.Examination
	ClockMS int64 `json:"clock_ms"` // Unix milliseconds
}

// Handler answers requests of one kind.
type Handler func(context.Context, Request) (Answer, error)

// Serve starts answering requests, each with the handler for its kind.
func (p *Peers) Serve(handlers map[string]Handler) { p.handlers.Store(&handlers) }

// Ask asks the node at addr. A refusal is returned as an error.
func (p *Peers) Ask(ctx context.Context, addr string, req Request) (Answer, error) {
	b, err := json.Marshal(req)
	if err != nil {
		return Answer{}, err
	}
	res, err := p.call(ctx, addr, p.o.Method, b)
	if err != nil {
		return Answer{}, err
	}
	var a Answer
	if err := json.Unmarshal(res, &a); err != nil {
		return a, fmt.Errorf("can't decode the peer's response: %w", err)
	}
	if a.Refused != "" {
		err := fmt.Errorf("%w: %s", errs.ErrRefused, a.Refused)
		if a.Retryable {
			err = fmt.Errorf("%w: %s", errs.ErrNotReady, a.Refused)
		}
		return a, errs.WithHint(err, a.Hint)
	}
	return a, nil
}

// AskLeader asks the leader, which may be this node.
func (p *Peers) AskLeader(ctx context.Context, req Request) (Answer, error) {
	l := p.o.Raft().Leader()
	if !l.Known {
		return Answer{}, errs.ErrNoQuorum
	}
	if l.ID == p.o.ID {
		a, err := p.answer(ctx, req)
		if err == nil && a.Refused != "" {
			err = errs.WithHint(fmt.Errorf("%w: %s", errs.ErrRefused, a.Refused), a.Hint)
		}
		return a, err
	}
	addr, ok := p.Reach(l.ID)
	if !ok {
		addr = l.Addr
	}
	return p.Ask(ctx, addr, req)
}

// AskReport asks the node at addr for its status report.
func (p *Peers) AskReport(ctx context.Context, addr string) (status.Report, error) {
	a, err := p.Ask(ctx, addr, Request{Kind: "report"})
	if err != nil || a.Report == nil {
		return status.Report{}, err
	}
	return *a.Report, nil
}

// Handle serves the requests of other nodes.
func (p *Peers) Handle(ctx context.Context, _ transport.Peer, b []byte) ([]byte, error) {
	var req Request
	if err := json.Unmarshal(b, &req); err != nil {
		return nil, fmt.Errorf("can't decode the peer's request: %w", err)
	}
	a, err := p.answer(ctx, req)
	if err != nil {
		a = Answer{Refused: err.Error(), Retryable: true}
	}
	return json.Marshal(a)
}

func (p *Peers) answer(ctx context.Context, req Request) (Answer, error) {
	handlers := p.handlers.Load()
	if handlers == nil {
		return Answer{}, ErrStarting
	}
	f, ok := (*handlers)[req.Kind]
	if !ok {
		return Answer{}, fmt.Errorf("received a request of unknown kind %q; node versions may differ", req.Kind)
	}
	return f(ctx, req)
}

// UnknownKind reports whether a request failed because the other node's version doesn't know its kind. It has to look
// at the error's text, since released versions send nothing else that tells.
func UnknownKind(err error) bool {
	return err != nil && strings.Contains(err.Error(), "a request of unknown kind")
}
