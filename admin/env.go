package admin

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/input/envfile"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker/link"
)

// envRoutes deal with the environment variables of a worker, and with the names in its replicated .env.
type envRoutes struct {
	tokens TokenComparer // may be nil
	log    *zap.Logger
}

// list serves the names of the variables and of .env, and no value.
func (r envRoutes) list(q *request) (err error) {
	var env fsm.Env
	var dotEnv fileset.Contents
	out := api.Env{Variables: []api.EnvVariable{}}
	out.Bot, err = q.viewRecent(func(b *fsm.Bot) error {
		env = b.Env
		dotEnv = envFileOf(b)
		return nil
	})
	if err != nil {
		return err
	}
	file, _ := envfile.Decode(dotEnv.Reader()) // reading from memory can't fail
	entries := file.ByName()
	out.File = file.Names()
	out.Plain = env.Plain
	for _, v := range env.List() {
		e, isInFile := entries[v.Name]
		same := isInFile && e.Fault == "" && e.Readings[0] == v.Value
		out.Variables = append(out.Variables, api.EnvVariable{Name: v.Name, SetMS: v.At, By: v.By, SameInFile: same})
	}
	for _, name := range out.File {
		value := strings.TrimPrefix(entries[name].Readings[0], "Bot ")
		if r.tokens != nil && r.tokens.IsOtherToken(out.Bot, value) {
			out.OtherToken = name
		}
	}
	return q.json(out)
}

// envFileOf returns the replicated .env with which the worker starts next.
func envFileOf(b *fsm.Bot) fileset.Contents {
	if put := b.Files.Put.Get(fsm.DotEnv); put != nil {
		return put.Contents
	}
	return b.Files.Set.Contents(fsm.DotEnv)
}

// change sets and removes environment variables of the worker, and restarts it. It does so even if a variable has the
// new value already, since any other answer would let a client test its guess of a value.
func (r envRoutes) change(q *request) error {
	var body api.EnvChange
	if err := q.body(&body); err != nil {
		return err
	}
	cmd, err := q.envCommand(&body)
	if err != nil {
		return err
	}
	q.awaitWorkerNode()
	cmd.Bot, err = q.viewCommitted(func(b *fsm.Bot) error {
		cmd.Rev = b.Env.Rev
		cmd.Restart = cmd.Restart && !awaitsFirstDeploy(b)
		return checkEnvChange(b, cmd)
	})
	if err != nil {
		return err
	}
	ctx, cancel := q.command()
	defer cancel()
	res, err := q.state.Command(ctx, cmd)
	if err != nil {
		return err
	}
	r.log.Info("worker's environment variables changed by an operator", zap.String("bot", cmd.Bot),
		zap.Strings("set", slices.Sorted(maps.Keys(body.Set))), zap.Strings("unset", cmd.Unset),
		zap.String("by", q.sender()))
	return q.json(api.EnvChanged{Version: res.Version})
}

// awaitsFirstDeploy reports whether no node has code of the bot, so that there is nothing to restart.
func awaitsFirstDeploy(b *fsm.Bot) bool {
	nodes := b.WorkerNodes()
	hasOwnCode := slices.ContainsFunc(nodes, func(n fsm.WorkerNode) bool { return !n.NeedsRelease })
	return b.Releases.Current == 0 && len(nodes) > 0 && !hasOwnCode
}

// envCommand checks a request's variables, and returns the command for them, which still lacks its Bot and Rev.
func (q *request) envCommand(body *api.EnvChange) (cmd *fsm.ChangeEnv, err error) {
	if len(body.Set) == 0 && len(body.Unset) == 0 {
		return nil, fmt.Errorf("%w: the body must have set or unset", errs.ErrBadRequest)
	}
	if _, isSet := body.Set[link.EnvToken]; isSet {
		return nil, errs.WithHint(fmt.Errorf("%w: botnode itself sets %s for the bot", errs.ErrRefused, link.EnvToken),
			"to change the bot's Discord token, run `botnode bot-token set`")
	}
	for _, name := range body.Unset {
		if err := fsm.CheckEnvName(name); err != nil {
			return nil, fmt.Errorf("%w: %w", errs.ErrBadRequest, err)
		}
	}
	cmd = &fsm.ChangeEnv{Unset: body.Unset, Restart: !body.NoRestart}
	now := time.Now().UnixMilli()
	for _, name := range slices.Sorted(maps.Keys(body.Set)) {
		if err := fsm.CheckEnvVariable(name, body.Set[name]); err != nil {
			return nil, fmt.Errorf("%w: %w", errs.ErrBadRequest, err)
		}
		cmd.Set = append(cmd.Set, fsm.EnvVariable{Name: name, Value: body.Set[name], By: q.sender(), At: now})
	}
	cmd.Wait, err = q.quietWait(body.WaitMS)
	return cmd, err
}

// checkEnvChange refuses to remove a variable that isn't set, and to set one that a node wouldn't give to the worker.
func checkEnvChange(b *fsm.Bot, cmd *fsm.ChangeEnv) error {
	for _, name := range cmd.Unset {
		if _, isSet := b.Env.Get(name); !isSet {
			return errs.WithHint(fmt.Errorf("%w: the variable %s", errs.ErrNotFound, name),
				"`botnode env list` shows the variables; to remove a name of .env, take its line out, "+
					"and run `botnode files put .env`")
		}
	}
	if len(cmd.Set) == 0 {
		return nil
	}
	const hint = "a variable can make the bot run other code, so it needs nodes that were started with " +
		"`botnode start ... --accept-deploys -- COMMAND`"
	if len(b.WorkerNodes()) == 0 {
		return errs.WithHint(fmt.Errorf("%w: no node has the bot's command", errs.ErrRefused), hint)
	}
	for _, n := range b.WorkerNodes() {
		if !n.AcceptsDeploys {
			return errs.WithHint(fmt.Errorf("%w: node %s lacks --accept-deploys", errs.ErrRefused, n.Node.ID), hint)
		}
	}
	return nil
}
