package execs

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
)

// callTimeout bounds a request about a running exec. The exec's node answers within pollWait.
const callTimeout = 8 * time.Second

// Router passes the admin API's requests on to the node that has the exec, which may be this one. It implements
// admin.Execs.
type Router struct {
	// Self is this node's id, and Runner its runner, or nil if the node has no worker.
	Self   string
	Runner *Runner
	// Call sends a request to another node's Handle.
	Call func(ctx context.Context, node string, request []byte) ([]byte, error)
}

// request is a message from a router to a runner. Exactly one of Start, Input, Output and End is set.
type request struct {
	ID     uint64           `json:"id,string"`
	Start  *api.ExecOptions `json:"start,omitempty"`
	Input  *api.ExecInput   `json:"input,omitempty"`
	Output *outputRequest   `json:"output,omitempty"`
	End    bool             `json:"end,omitempty"`
}

type outputRequest struct {
	After uint64 `json:"after"`
	Wait  bool   `json:"wait"`
}

// answer has the field that belongs to its request, or else Error and that error's HTTP status.
type answer struct {
	Exec   api.Exec       `json:"exec,omitzero"`
	Taken  api.ExecTaken  `json:"taken,omitzero"`
	Output api.ExecOutput `json:"output,omitzero"`
	Error  *errs.APIError `json:"error,omitempty"`
	Status int            `json:"status,omitempty"`
}

// Start implements admin.Execs, as do Input, Output and End.
func (r *Router) Start(ctx context.Context, node string, o api.ExecOptions) (api.Exec, error) {
	a, err := r.ask(ctx, node, request{Start: &o})
	return a.Exec, err
}

// Input writes to an exec's standard input.
func (r *Router) Input(ctx context.Context, e api.Exec, in api.ExecInput) (api.ExecTaken, error) {
	a, err := r.ask(ctx, e.Node, request{ID: e.ID, Input: &in})
	return a.Taken, err
}

// Output reads an exec's output.
func (r *Router) Output(ctx context.Context, e api.Exec, after uint64, wait bool) (api.ExecOutput, error) {
	a, err := r.ask(ctx, e.Node, request{ID: e.ID, Output: &outputRequest{After: after, Wait: wait}})
	return a.Output, err
}

// End tells an exec's processes to end.
func (r *Router) End(ctx context.Context, e api.Exec) error {
	_, err := r.ask(ctx, e.Node, request{ID: e.ID, End: true})
	return err
}

func (r *Router) ask(ctx context.Context, node string, req request) (a answer, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if node == r.Self {
		return r.serve(ctx, req)
	}
	message, err := json.Marshal(req)
	if err != nil {
		return a, err
	}
	if message, err = r.Call(ctx, node, message); err != nil {
		return a, fmt.Errorf("%w: node %s doesn't answer: %w", errs.ErrUnknownOutcome, node, err)
	}
	if err := json.Unmarshal(message, &a); err != nil {
		return a, fmt.Errorf("can't decode the answer of node %s: %w", node, err)
	}
	if a.Error != nil {
		a.Error.Status = a.Status
		return a, a.Error
	}
	return a, nil
}

// Handle answers the request of another node's router.
func (r *Router) Handle(ctx context.Context, message []byte) ([]byte, error) {
	var req request
	if err := json.Unmarshal(message, &req); err != nil {
		return nil, fmt.Errorf("can't decode the peer's request: %w", err)
	}
	a, err := r.serve(ctx, req)
	if err != nil {
		a.Error = errs.ToAPI(err)
		a.Status = a.Error.Status
	}
	return json.Marshal(a)
}

func (r *Router) serve(ctx context.Context, req request) (a answer, err error) {
	if r.Runner == nil {
		return a, fmt.Errorf("%w: node %s runs no commands: it lacks --accept-deploys", errs.ErrRefused, r.Self)
	}
	if req.Start != nil {
		a.Exec, err = r.Runner.start(ctx, *req.Start)
		return a, err
	}
	x := r.Runner.find(req.ID)
	if x == nil {
		return a, fmt.Errorf("%w: node %s doesn't know the command; it may have restarted", errs.ErrNotFound, r.Self)
	}
	x.renewLease()
	switch {
	case req.Output != nil:
		a.Output = x.output.read(ctx, req.Output.After, req.Output.Wait)
	case x.isMigration():
		err = fmt.Errorf("%w: a migration takes no input, and `botnode rollback` ends it", errs.ErrRefused)
	case req.Input != nil:
		a.Taken = x.streams.write(*req.Input)
	case req.End:
		x.end(errAsked)
	}
	return a, err
}
