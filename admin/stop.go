package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
)

// hintOnlyWorkers is the cure for the bots that botnode doesn't start, and so can't stop or restart.
const hintOnlyWorkers = "this works only for a program that `botnode start ... -- COMMAND` or `botnode run` starts. " +
	"A bot in Go is part of its nodes: restart those one at a time, or take its shards offline with " +
	"`botnode shard disconnect`. Stop or restart a client of the proxy where it runs"

// workerToControl is currentWorker for a request that stops or starts the worker.
func (q *request) workerToControl(ctx context.Context) (fsm.ConsumerRef, fsm.Consumer, error) {
	ref, c, err := q.currentWorker(ctx)
	if errors.Is(err, errs.ErrNotFound) {
		err = errs.WithHint(fmt.Errorf("%w: bot %s has no worker", errs.ErrNotFound, ref.Bot), hintOnlyWorkers)
	}
	return ref, c, err
}

func (r workerRoutes) stop(q *request) error {
	var body api.StopOptions
	if err := q.body(&body); err != nil {
		return err
	}
	notice := cmp.Or(body.Notice, api.DefaultNotice)
	if strings.TrimSpace(notice) == "" || len(notice) > fsm.MaxNotice {
		return fmt.Errorf("%w: the notice must have some text, and at most %d bytes", errs.ErrBadRequest, fsm.MaxNotice)
	}
	ctx, cancel := q.command()
	defer cancel()
	ref, c, err := q.workerToControl(ctx)
	if err != nil {
		return err
	}
	res, err := q.state.Command(ctx, &fsm.StopWorker{Bot: ref.Bot, Rev: c.Stop.Rev, StopOptions: fsm.StopOptions{
		By: q.sender(), At: time.Now().UnixMilli(), Notice: notice, DropsEvents: body.DropEvents,
	}})
	switch {
	case err != nil:
		return err
	case res.Code == fsm.Old:
		return q.noWorker(ref.Bot)
	}
	r.log.Info("worker stopped by an operator", zap.String("bot", ref.Bot), zap.String("by", q.sender()),
		zap.Bool("drop_events", body.DropEvents))
	return q.json(api.WorkerRestart{Version: res.Version})
}

func (r workerRoutes) resume(q *request) error {
	ctx, cancel := q.command()
	defer cancel()
	ref, c, err := q.workerToControl(ctx)
	if err != nil {
		return err
	}
	if !c.Stop.InForce {
		return q.json(api.WorkerRestart{})
	}
	res, err := q.state.Command(ctx, &fsm.ResumeWorker{Bot: ref.Bot, Rev: c.Stop.Rev, At: time.Now().UnixMilli()})
	switch {
	case err != nil:
		return err
	case res.Code == fsm.Old:
		return q.noWorker(ref.Bot)
	}
	r.log.Info("worker resumed by an operator", zap.String("bot", ref.Bot), zap.String("by", q.sender()))
	return q.json(api.WorkerRestart{Version: res.Version})
}
