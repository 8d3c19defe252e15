package admin

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/errs"
)

// hintOnlyWorkersStop is the cure for the bots that botnode doesn't start, and so can't stop.
const hintOnlyWorkersStop = "only a program that was started with `botnode start ... -- COMMAND` or `botnode run` " +
	"can be stopped. A bot in Go is part of its nodes: `botnode shard disconnect` takes a shard of it offline. " +
	"Stop a client of the proxy where it runs"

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
	ref, c, err := q.currentWorker(ctx)
	if errors.Is(err, errs.ErrNotFound) {
		return errs.WithHint(fmt.Errorf("%w: bot %s has no worker", errs.ErrNotFound, ref.Bot), hintOnlyWorkersStop)
	}
	if err != nil {
		return err
	}
	if err := q.needsRules(fsm.KindStopWorker, "`stop` and `resume`"); err != nil {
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
	ref, c, err := q.currentWorker(ctx)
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
