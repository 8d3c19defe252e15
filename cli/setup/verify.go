package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
)

const (
	// calmWait is how long verify waits for the problems of a cluster that has just changed to pass.
	calmWait = 10 * time.Second
	// crashWatch is how long verify watches a bot that was restored, or that has crashed lately.
	crashWatch = 10 * time.Second
	// returnWait is how long verify waits for a bot that is about to return to its home.
	returnWait = time.Minute

	hintStatus = "`botnode status` and `botnode logs` say why"
)

// verify waits for the bot and for its spare nodes, and shows what the cluster still complains of.
func (r *run) verify(ctx context.Context, s step) error {
	client := r.client(s.via)
	if err := r.awaitSpares(ctx, s.via); err != nil {
		return err
	}
	restored := r.found.backup != nil
	var st api.Status
	err := r.awaitBotAtHome(ctx, client, &st, restored)
	if err == nil {
		err = r.awaitSpares(ctx, s.via) // a node that had just joined may have begun its install only now
	}
	// The cluster may have its intents from other code: that of a backup, or of an earlier attempt.
	if hasBuiltFolder := r.builds.ofFolder.Name != ""; err == nil && hasBuiltFolder {
		err = r.meetRequirements(ctx, &goNode{machine: s.via})
	}
	mayCrashSoon := restored || workerIn(&st).RecentCrashes > 0
	if err == nil && !r.inGo && mayCrashSoon {
		err = watchForCrash(ctx, client, workerIn(&st).Crashes)
	}
	for _, p := range lastingProblems(ctx, client, &st) {
		if !slices.Contains(refusals, p.Code) { // the error has those
			r.printf("note: %s\n  %s\n", p.Message, p.Hint)
		}
	}
	if err = cmp.Or(refusal(&st), err); err != nil {
		return errs.WithHint(err, cmp.Or(errs.Hint(err), hintStatus))
	}
	if err := r.rememberName(&st); err != nil {
		return err
	}
	if r.inGo {
		r.noteStrandedTimers(ctx, s.via)
	}
	if len(st.Nodes) > 1 {
		r.noteBlockedUDP(ctx, client)
	}
	if node := workerIn(&st).Node; node != "" {
		r.printf("the bot runs on %s\n", node)
	}
	return errors.Join(unfitSpares(&st), r.verifyCommand(ctx, client))
}

// rememberName keeps the bot's name at Discord, with which the commands say which bot they act on.
func (r *run) rememberName(st *api.Status) error {
	if len(st.Bots) == 0 || st.Bots[0].UserName == "" || st.Bots[0].UserName == r.secrets.BotName {
		return nil
	}
	r.secrets.BotName = st.Bots[0].UserName
	return r.secrets.Save()
}

// noteBlockedUDP names the nodes that don't reach all others by UDP. The look has only tried TCP.
func (r *run) noteBlockedUDP(ctx context.Context, client *api.Client) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	nodes, _ := client.Examine(ctx) // `botnode doctor` checks the same
	for _, n := range nodes {
		if n.Error == "" && len(n.Gossips) < len(n.Linked) {
			r.printf("note: %s doesn't reach all others by UDP; open UDP too, at port %s\n", n.ID,
				perHost(r.found.wanted(), (*machine).port))
		}
	}
}

// lastingProblems reads the status into st until it has no problem, or calmWait is over. A cluster of fewer than three
// nodes is the user's choice, of which the plan has told.
func lastingProblems(ctx context.Context, client *api.Client, st *api.Status) (problems []api.Problem) {
	_ = try(ctx, calmWait, func(ctx context.Context) error { // the caller shows the problems that are left
		now, err := client.Status(ctx, false)
		if err != nil {
			return err
		}
		*st = now
		problems = slices.DeleteFunc(now.Problems, func(p api.Problem) bool { return p.Code == "few_voters" })
		if len(problems) > 0 {
			return errs.ErrNotHealthy
		}
		return nil
	})
	return problems
}

// awaitBotAtHome is awaitBot, and then lets the bot get back to its home, which it has left if the run has restarted
// that node. The status tells that a bot is away only once it runs.
func (r *run) awaitBotAtHome(ctx context.Context, client *api.Client, st *api.Status, restored bool) error {
	if err := r.awaitBot(ctx, client, st, restored); err != nil || !isAboutToReturn(st) {
		return err
	}
	_ = try(ctx, returnWait, func(ctx context.Context) error { // verify tells of a bot that is still away
		st, err := client.Status(ctx, false)
		if err == nil && isAboutToReturn(&st) {
			return errors.New("the bot returns to its home at a quiet moment")
		}
		return err
	})
	return r.awaitBot(ctx, client, st, restored)
}

// isAboutToReturn reports whether the bot is away from a home that could run it, and returns by itself soon.
func isAboutToReturn(st *api.Status) bool {
	w := workerIn(st)
	isAway := func(p api.Problem) bool { return p.Code == "worker_away" }
	isReadyAtHome := func(c api.WorkerCopy) bool { return slices.Contains(w.Home.Nodes, c.Node) && c.Obstacle == "" }
	isDue := w.Home.Failback && w.Home.Unfit == "" && w.Home.ReturnWaitMS < returnWait.Milliseconds()
	return isDue && slices.ContainsFunc(st.Problems, isAway) && slices.ContainsFunc(w.Copies, isReadyAtHome)
}

// awaitBot reads the status into st until the bot runs. It gives up early if the bot goes on crashing, or is refused or
// held for calmWait: a status may still show the refusal of a token that was just replaced.
func (r *run) awaitBot(ctx context.Context, client *api.Client, st *api.Status, restored bool) (failure error) {
	hopeful := time.Now()
	err := try(ctx, workerWait, func(ctx context.Context) error {
		now, err := client.Status(ctx, false)
		if err != nil {
			return err
		}
		hasJustCrashed := len(st.Bots) > 0 && workerIn(&now).Crashes > workerIn(st).Crashes
		*st = now
		failure = notRunning(st, restored, r.inGo)
		if refusal(st) == nil && st.BotsHeld == "" {
			hopeful = time.Now()
		}
		isCrashLoop := func(p api.Problem) bool { return p.Code == "worker_crashing" }
		if time.Since(hopeful) > calmWait || hasJustCrashed && slices.ContainsFunc(st.Problems, isCrashLoop) {
			return nil
		}
		return failure
	})
	return cmp.Or(err, failure)
}

// notRunning returns an error unless the bot runs and Discord has let it in, or somebody has told it not to run. An
// active worker alone shows nothing: the nodes log it in from their cache, also while Discord refuses them.
func notRunning(st *api.Status, restored, inGo bool) error {
	if err := refusal(st); err != nil {
		return err
	}
	if st.BotsHeld != "" && restored { // nobody has asked for that
		return errs.WithHint(fmt.Errorf("%w: the bot is held offline: %s", errs.ErrNotHealthy, st.BotsHeld),
			"if the backup and the token are the right ones, `botnode unhold` starts it")
	}
	state := workerIn(st).State
	if st.BotsHeld != "" || state == api.WorkerStopped {
		return nil
	}
	if state != api.WorkerActive && !inGo {
		return withCauses(fmt.Errorf("%w: the bot doesn't run", errs.ErrNotHealthy), st)
	}
	// The other shards of a large bot follow at the pace that Discord allows.
	isConnected := func(b api.Bot) bool { return b.Manual || b.ShardsByState["ready"]+b.ShardsByState["manual"] > 0 }
	if !slices.ContainsFunc(st.Bots, isConnected) {
		return withCauses(fmt.Errorf("%w: the bot isn't connected to Discord", errs.ErrNotHealthy), st)
	}
	return nil
}

// refusals are the codes of the problems which say that Discord refuses the bot's token, or some of its intents.
var refusals = []string{"bot_refused", "intents_withheld"}

// refusal returns an error with its cure if Discord refuses the bot.
func refusal(st *api.Status) error {
	for _, p := range st.Problems {
		if slices.Contains(refusals, p.Code) {
			return errs.WithHint(fmt.Errorf("%w: %s", errs.ErrNotHealthy, p.Message), p.Hint)
		}
	}
	return nil
}

// watchForCrash returns an error if the bot crashes within crashWatch. before is the number of its crashes so far.
func watchForCrash(ctx context.Context, client *api.Client, before uint64) (crash error) {
	watching, cancel := context.WithTimeout(ctx, crashWatch)
	defer cancel()
	_ = pause.Poll(watching, pollEvery, func() bool { // the end of the time is the good outcome
		if w, err := client.Worker().Status(watching); err == nil && w.Crashes > before {
			crash = fmt.Errorf("%w: the bot has crashed: %s", errs.ErrNotHealthy, w.Why)
		}
		return crash != nil
	})
	return cmp.Or(ctx.Err(), crash)
}

// workerIn returns the worker of a status, or an empty one.
func workerIn(st *api.Status) *api.Worker {
	for _, b := range st.Bots {
		if b.Worker != nil {
			return b.Worker
		}
	}
	return &api.Worker{}
}

// unfitSpares returns an error for each node that has failed to install the bot.
func unfitSpares(st *api.Status) (err error) {
	for _, b := range st.Bots {
		if b.Worker == nil {
			continue
		}
		for _, c := range b.Worker.Copies {
			if c.Obstacle == api.WorkerInstallFailed {
				failure := fmt.Errorf("%w: the node %s can't take over: %s", errs.ErrNotHealthy, c.Node, c.ObstacleWhy)
				err = errors.Join(err, failure)
			}
		}
	}
	return err
}
