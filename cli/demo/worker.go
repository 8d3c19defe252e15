package demo

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/botnode/botnode/admin/api"
)

// The plan of the demo with a worker.
const (
	workerRate    = 30                      // pings a second; discord.js sends at most 50 requests a second
	workerCalm    = 1500 * time.Millisecond // load before and after each incident
	workerGrace   = 30 * time.Second        // wait for late answers
	lastPingsWait = 3 * time.Second         // wait for the last pings' answers once the bot has caught up
	workerLimit   = 3 * time.Minute         // timeout of the whole demo, without npm
)

// replayAll has the bot answer the pings of its absences too, so that the ledger can account for each one.
const replayAll = "--worker-replay=all"

// workerShow is the demo of a discord.js bot that the nodes run.
type workerShow struct {
	*show
	incidents []workerIncident
}

// workerIncident is something that was done to the worker under load.
type workerIncident struct {
	name   string
	window span // from the incident until another process of the bot was active
}

// runWorker is Run with Options.Worker.
func runWorker(ctx context.Context, o Options) error {
	screen := newScreen(o)
	screen.print(workerIntro(screen.p)...)
	dir, err := os.MkdirTemp("", "botnode-demo-bot-")
	if err != nil {
		return fmt.Errorf("demo: %w", err)
	}
	defer func() { _ = os.RemoveAll(dir) }() // it is in the system's temporary folder
	modules, err := prepareBot(ctx, dir, screen)
	if errors.Is(err, context.Canceled) {
		err = ErrInterrupted
	}
	if err != nil {
		return fmt.Errorf("demo: %w", err)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, workerLimit, errSlow)
	defer cancel()
	return withCluster(ctx, o, screen, func(s *show) error {
		s.c.bot = []string{replayAll, "--", "node", filepath.Join(dir, "bot.js")}
		s.c.botShown = replayAll + " -- node bot.js"
		s.c.env = append(s.c.env, "NODE_PATH="+modules)
		w := &workerShow{show: s}
		err := playAll(ctx, s.begin, s.join, w.settle, s.open, w.ping,
			w.commandAcrossKill, w.awaitCatchUp, w.deployDuringMenu, w.killNode, w.awaitCatchUp, w.endPings)
		if err != nil {
			return err
		}
		return w.verdict(ctx)
	})
}

// awaitCatchUp waits until the bot has worked off the pings that came while it was down.
func (w *workerShow) awaitCatchUp(ctx context.Context) error {
	_, err := w.c.waitStatus(ctx, w.c.running()[0], "the bot to catch up", func(st *api.Status) bool {
		return st.Bots[0].Worker.OldestMS < time.Second.Milliseconds()
	})
	return err
}

// endPings ends the load. It doesn't wait for each answer, since an interrupted ping is never answered.
func (w *workerShow) endPings(ctx context.Context) error { return w.endLoad(ctx, lastPingsWait) }

// setInterruptedAside takes the unanswered pings out of the lost ones, if the cluster has counted as many interrupted
// events besides /report.
func (w *workerShow) setInterruptedAside(ctx context.Context) error {
	worker, err := w.c.client(w.c.running()[0]).Worker().Status(ctx)
	if err != nil {
		return err
	}
	if unanswered := len(w.res.sum.Unanswered); uint64(unanswered) < worker.Interrupted {
		w.res.interrupted = unanswered
		w.res.sum.Unanswered = nil
	}
	return nil
}

// settle waits until the shards are connected and the bot serves.
func (w *workerShow) settle(ctx context.Context) error {
	if _, err := w.spread(ctx); err != nil {
		return err
	}
	active, err := w.activeCopy(ctx, "")
	if err == nil {
		w.screen.event(time.Now(), active.Node,
			"runs bot.js, and connects to Discord with the intents that bot.js requests")
	}
	return err
}

// activeCopy waits until a process of the worker (a copy) is active whose id differs from not, and returns that copy.
func (w *workerShow) activeCopy(ctx context.Context, not string) (active api.WorkerCopy, err error) {
	_, err = w.c.waitStatus(ctx, w.c.running()[0], "an active bot process", func(st *api.Status) bool {
		if len(st.Bots) == 0 || st.Bots[0].Worker == nil {
			return false
		}
		return slices.ContainsFunc(st.Bots[0].Worker.Copies, func(c api.WorkerCopy) bool {
			active = c
			return c.State == "active" && c.ID != not
		})
	})
	return active, err
}

// ping starts the load.
func (w *workerShow) ping(ctx context.Context) error {
	w.startLoad(workerRate)
	return w.wait(ctx, workerCalm)
}

// incident does something to the node of the active copy, and waits until another copy is active.
func (w *workerShow) incident(ctx context.Context, name string, do func(*node) error) error {
	old, err := w.activeCopy(ctx, "")
	if err != nil {
		return err
	}
	from := time.Now()
	if err := do(w.c.byID(old.Node)); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	next, err := w.activeCopy(ctx, old.ID)
	if err != nil {
		return err
	}
	w.screen.event(time.Now(), next.Node, "a new bot.js process is active after %s", short(time.Since(from)))
	w.incidents = append(w.incidents, workerIncident{name, span{from, time.Now().Add(aftermath)}})
	return w.wait(ctx, workerCalm)
}

func (w *workerShow) killCopy(n *node) error {
	process, err := workerProcess(n)
	if err != nil {
		return err
	}
	w.screen.event(time.Now(), n.id, "%s %d: the bot's process", w.screen.p.red("kill -9"), process.Pid)
	return process.Kill()
}

// beginDeploy asks for a restart of the worker, and returns once the restart is waiting for a quiet moment.
func (w *workerShow) beginDeploy(ctx context.Context, n *node) error {
	w.screen.event(time.Now(), n.id, "botnode worker restart, as in a deploy")
	if _, err := w.c.client(n).Worker().Restart(ctx); err != nil {
		return err
	}
	_, err := w.c.waitStatus(ctx, n, "the deploy to notice the menu", func(st *api.Status) bool {
		step := st.Bots[0].Worker.Restart
		return step != nil && step.Step == api.StepWaiting
	})
	if err == nil {
		w.screen.event(time.Now(), n.id, "the deploy waits until no menu has been used for 30 s")
	}
	return err
}

func (w *workerShow) killNode(ctx context.Context) error {
	return w.incident(ctx, "kill -9 of its node", func(n *node) error {
		w.screen.event(time.Now(), n.id, "%s %d: the node that runs the bot", w.screen.p.red("kill -9"), n.proc.pid())
		w.c.kill(n)
		return nil
	})
}

// workerProcess returns the process that a node has started last, as its log says.
func workerProcess(n *node) (*os.Process, error) {
	log, err := os.ReadFile(n.log)
	if err != nil {
		return nil, err
	}
	for _, line := range slices.Backward(bytes.Split(log, []byte("\n"))) {
		var entry struct {
			Msg string `json:"msg"`
			PID int    `json:"pid"`
		}
		if json.Unmarshal(line, &entry) == nil && entry.Msg == "worker started" && entry.PID > 0 {
			return os.FindProcess(entry.PID)
		}
	}
	return nil, fmt.Errorf("can't find the bot's process ID in the log of %s", n.id)
}

func workerIntro(p palette) []string {
	return []string{
		p.bold("botnode demo --worker") + ": runs an ordinary discord.js bot on three nodes, and kills it under load.",
		p.dim("The nodes and the bot are real processes; Discord is simulated, with 100 ms per request."),
		"",
	}
}

// verdict prints the ledger, and returns ErrLedger if the ledger shows a fault.
func (w *workerShow) verdict(ctx context.Context) error {
	w.res.sum = w.srv.Ledger().Summary()
	if err := w.setInterruptedAside(ctx); err != nil {
		return fmt.Errorf("can't read the worker's status: %w", err)
	}
	w.res.took = time.Since(w.screen.began)
	p := w.screen.p
	answers := w.answers()
	lines := append([]string{""}, countLines(p, &w.res, workerRate)...)
	lines = append(lines, ledgerRow(p, "interrupted", thousands(w.res.interrupted),
		"running at a kill, and not run again; `botnode errors` lists them", false))
	lines = append(lines, ledgerRow(p, "longest silence", millis(w.res.sum.LongestSilenceMS),
		"pings wait with worker_replay=all; by default, only slash commands do", false))
	for _, x := range w.incidents {
		lines = append(lines, ledgerRow(p, "", short(silence(answers, w.res.load, x.window, nil)), x.name, false))
	}
	w.screen.print(append(lines, "")...)
	return w.judge()
}
