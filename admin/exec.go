package admin

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
)

const (
	// maxExecCommand bounds the words of a command together, in bytes.
	maxExecCommand = 128 << 10
	// execTries bounds the attempts to start a command. A bot that keeps crashing moves from node to node meanwhile.
	execTries = 5
)

// Execs passes requests about a command on to the node that runs it. api.ExecClient describes the methods.
type Execs interface {
	// Start fails with errs.ErrConflict if the bot's files are no longer at the node.
	Start(ctx context.Context, node string, o api.ExecOptions) (api.Exec, error)
	Input(ctx context.Context, e api.Exec, in api.ExecInput) (api.ExecTaken, error)
	Output(ctx context.Context, e api.Exec, after uint64, wait bool) (api.ExecOutput, error)
	End(ctx context.Context, e api.Exec) error
}

// execRoutes run commands where the worker's code and files are, and log who has run them.
type execRoutes struct {
	execs Execs
	log   *zap.Logger
}

func (r execRoutes) start(q *request) error {
	var o api.ExecOptions
	if err := q.body(&o); err != nil {
		return err
	}
	if err := checkExec(&o); err != nil {
		return err
	}
	if r.execs == nil {
		return fmt.Errorf("%w: this node runs no commands", errs.ErrRefused)
	}
	ctx, cancel := q.command()
	defer cancel()
	for try := 1; ; try++ {
		node, err := q.execNode(ctx, &o)
		if err != nil {
			return err
		}
		e, err := r.execs.Start(ctx, node, o)
		if errors.Is(err, errs.ErrConflict) && try < execTries {
			continue
		}
		if err != nil {
			return err
		}
		// The arguments may contain a password, and so may a first word that is a whole line.
		program := path.Base(o.Command[0][:strings.IndexAny(o.Command[0]+" ", " =")])
		r.log.Info("command started by an operator", zap.String("program", program), zap.String("on", node),
			zap.Bool("stop", o.Stop || o.Release != nil), zap.Uint64p("release", o.Release),
			zap.String("by", q.sender()))
		return q.json(e)
	}
}

func checkExec(o *api.ExecOptions) error {
	all := strings.Join(append(slices.Clip(o.Command), o.Term), " ")
	switch {
	case len(o.Command) == 0 || o.Command[0] == "":
		return fmt.Errorf("%w: the command must name a program", errs.ErrBadRequest)
	case len(all) > maxExecCommand || strings.ContainsRune(all, 0):
		return errs.WithHint(fmt.Errorf("%w: the command must be text of at most 128 KiB", errs.ErrBadRequest),
			"send a long script on standard input")
	}
	return nil
}

// execNode returns the id of the node at which a command has to run now.
func (q *request) execNode(ctx context.Context, o *api.ExecOptions) (id string, err error) {
	ref, _, err := q.currentWorker(ctx)
	if err != nil {
		return "", err
	}
	var refusal error
	err = q.viewBot(ref.Bot, func(b *fsm.Bot) {
		node, res := chooseExecNode(b, o)
		id = node.ID
		if refusal = acceptsDeploys(b); refusal == nil && res.Code != fsm.OK {
			refusal = fmt.Errorf("%w: %s", errs.ErrRefused, res.Msg)
		}
	})
	return id, errors.Join(err, refusal)
}

func chooseExecNode(b *fsm.Bot, o *api.ExecOptions) (fsm.NodeRef, fsm.Result) {
	switch {
	case o.Release != nil:
		return b.ExecNodeIn(*o.Release)
	case o.Stop:
		return b.ExecNode(fsm.ExecAlone)
	}
	return b.ExecNode(fsm.ExecBeside)
}

// named returns the command that a request's path names.
func (r execRoutes) named(q *request) (api.Exec, error) {
	id, err := strconv.ParseUint(q.PathValue("id"), 10, 64)
	if err != nil || r.execs == nil {
		return api.Exec{}, fmt.Errorf("%w: no command has the id %q", errs.ErrNotFound, q.PathValue("id"))
	}
	return api.Exec{Node: q.PathValue("node"), ID: id}, nil
}

func (r execRoutes) input(q *request) error {
	e, err := r.named(q)
	if err != nil {
		return err
	}
	var in api.ExecInput
	if err := q.body(&in); err != nil {
		return err
	}
	if len(in.Data) > api.MaxExecInput {
		return fmt.Errorf("%w: data is limited to %d bytes a request", errs.ErrBadRequest, api.MaxExecInput)
	}
	taken, err := r.execs.Input(q.Context(), e, in)
	if err != nil {
		return err
	}
	return q.json(taken)
}

func (r execRoutes) output(q *request) error {
	e, err := r.named(q)
	if err != nil {
		return err
	}
	after, err := q.number("after")
	if err != nil {
		return err
	}
	wait, err := q.boolean("wait")
	if err != nil {
		return err
	}
	out, err := r.execs.Output(q.Context(), e, after, wait != nil && *wait)
	if err != nil {
		return err
	}
	return q.json(out)
}

func (r execRoutes) end(q *request) error {
	e, err := r.named(q)
	if err != nil {
		return err
	}
	return q.done(r.execs.End(q.Context(), e))
}
