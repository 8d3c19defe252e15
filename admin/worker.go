package admin

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/internal/wire"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
)

// hintNoWorker says how a bot gets a worker.
const hintNoWorker = "to run a bot as a worker, use `botnode start ... -- COMMAND` or `botnode run ... -- COMMAND`"

// noWorker returns why a bot has no worker.
func (q *request) noWorker(bot string) error {
	if !q.state.CaughtUp() {
		return errBehind()
	}
	return errs.WithHint(fmt.Errorf("%w: bot %s has no worker", errs.ErrNotFound, bot), hintNoWorker)
}

func (r reportRoutes) worker(q *request) error {
	bot, err := q.bot()
	if err != nil {
		return err
	}
	st, err := r.visibleStatus(q)
	if err != nil {
		return err
	}
	for _, b := range st.Bots {
		if b.Name == bot && b.Worker != nil {
			return q.json(b.Worker)
		}
	}
	return q.noWorker(bot)
}

// currentWorker returns the request's worker as the cluster has committed it.
func (q *request) currentWorker(ctx context.Context) (ref fsm.ConsumerRef, c fsm.Consumer, err error) {
	ref.Consumer = fsm.WorkerConsumer
	if ref.Bot, err = q.bot(); err != nil {
		return ref, c, err
	}
	if err := q.state.Sync(ctx); err != nil {
		return ref, c, err
	}
	found := false
	err = q.viewBot(ref.Bot, func(b *fsm.Bot) { c, found = b.Consumer(ref.Consumer) })
	if err == nil && !found {
		err = q.noWorker(ref.Bot)
	}
	return ref, c, err
}

// workerRoutes change a worker, and log each change.
type workerRoutes struct{ log *zap.Logger }

// quietWait returns how long a restart or a deploy may wait for a quiet moment. ms is nil if the request doesn't say.
func (q *request) quietWait(ms *int64) (fsm.WaitLimit, error) {
	if ms == nil {
		return fsm.DefaultWait, nil
	}
	if *ms < 0 || *ms > api.MaxQuietWait.Milliseconds() {
		return 0, fmt.Errorf("%w: wait_ms must be between 0 and %d (24 hours)",
			errs.ErrBadRequest, api.MaxQuietWait.Milliseconds())
	}
	return fsm.WaitLimit(*ms), nil
}

func (r workerRoutes) restart(q *request) error {
	var body wire.RestartRequest
	if err := q.body(&body); err != nil {
		return err
	}
	ctx, cancel := q.command()
	defer cancel()
	ref, c, err := q.workerToControl(ctx)
	if err != nil {
		return err
	}
	if c.Stop.InForce { // a script's restart must not end somebody's maintenance
		return errs.WithHint(fmt.Errorf("%w: bot %s is stopped", errs.ErrRefused, ref.Bot),
			"`botnode resume` starts it")
	}
	wait, err := q.quietWait(body.WaitMS)
	if err != nil {
		return err
	}
	if body.Part != "" {
		if c, err = q.findPart(ref.Bot, body.Part); err != nil {
			return err
		}
		ref.Consumer = c.Name
	}
	res, err := q.state.Command(ctx, &fsm.RestartConsumer{ConsumerRef: ref, Version: c.Version + 1, Wait: wait})
	switch {
	case err != nil:
		return err
	case res.Code == fsm.Old:
		return q.noWorker(ref.Bot)
	}
	r.log.Info("worker restart requested by an operator", zap.String("bot", ref.Bot))
	return q.json(api.WorkerRestart{Version: res.Version, Part: c.Shards.String()})
}

// findPart returns the part of a bot's worker that has a name or a shard.
func (q *request) findPart(bot, name string) (fsm.Consumer, error) {
	var parts []fsm.Consumer
	if err := q.viewBot(bot, func(b *fsm.Bot) { parts = b.PartsInUse() }); err != nil {
		return fsm.Consumer{}, err
	}
	shard, err := strconv.Atoi(name)
	isNumber := err == nil
	var names []string
	for _, part := range parts {
		hasShard := isNumber && part.Shards.HasShard(shard)
		if hasShard || part.Shards.String() == name {
			return part, nil
		}
		names = append(names, part.Shards.String())
	}
	hint := "its parts are " + strings.Join(names, ", ")
	if len(names) == 0 {
		hint = "it has no parts, since one process has all its shards"
	}
	return fsm.Consumer{}, errs.WithHint(
		fmt.Errorf("%w: the worker of bot %s has no part %q", errs.ErrNotFound, bot, name), hint)
}

func (r workerRoutes) endLingering(q *request) error {
	ctx, cancel := q.command()
	defer cancel()
	ref, _, err := q.currentWorker(ctx)
	var commands []*fsm.EndLingering
	if err == nil {
		err = q.viewBot(ref.Bot, func(b *fsm.Bot) { commands = endsOfLingering(b) })
	}
	for _, cmd := range commands {
		if err == nil {
			r.log.Info("an operator ends a lingering worker process", zap.String("bot", ref.Bot))
			_, err = q.state.Command(ctx, cmd)
		}
	}
	return q.done(err)
}

// endsOfLingering returns a command for each draining copy of a bot's worker.
func endsOfLingering(b *fsm.Bot) (commands []*fsm.EndLingering) {
	b.WorkerConsumers(func(c *fsm.Consumer) {
		for _, cp := range c.Copies {
			if cp.State == fsm.CopyDraining {
				ref := fsm.ConsumerRef{Bot: b.Name, Consumer: c.Name}
				commands = append(commands, &fsm.EndLingering{ConsumerRef: ref, ID: cp.ID})
			}
		}
	})
	return commands
}

func (r workerRoutes) remove(q *request) error {
	ctx, cancel := q.command()
	defer cancel()
	ref, _, err := q.currentWorker(ctx)
	if err != nil {
		return err
	}
	res, err := q.state.Command(ctx, &fsm.DropConsumer{ConsumerRef: ref})
	if errors.Is(err, errs.ErrConflict) {
		return errs.WithHint(fmt.Errorf("%w: the worker of bot %s is in use: %s", errs.ErrRefused, ref.Bot, res.Msg),
			"first stop the worker: restart the nodes without `-- COMMAND`, and stop each `botnode run` process")
	}
	if err == nil {
		r.log.Info("worker removed by an operator", zap.String("bot", ref.Bot))
	}
	return q.done(err)
}
