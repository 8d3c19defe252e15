package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"go.uber.org/zap"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/internal/certfile"
	"github.com/botnode/botnode/internal/collector"
	"github.com/botnode/botnode/internal/crash"
	"github.com/botnode/botnode/internal/datakey"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/backup"
	"github.com/botnode/botnode/node/daemon"
	"github.com/botnode/botnode/node/forget"
	"github.com/botnode/botnode/node/history"
	"github.com/botnode/botnode/node/keys"
	"github.com/botnode/botnode/node/stories"
	"github.com/botnode/botnode/proxy"
	"github.com/botnode/botnode/transport"
	"github.com/botnode/botnode/trust"
)

// stopTimeout bounds a graceful shutdown. The node's own timeout for its hand-over is shorter.
const stopTimeout = 25 * time.Second

// errStopHangs ends a process whose shutdown waits for something that can't be interrupted.
var errStopHangs = fmt.Errorf("the node hasn't stopped within %v, and ends without waiting any longer", stopTimeout)

// duplicateSignal is how long after the first signal further signals count as duplicates. `timeout` and
// some supervisors send two at once, to the process and to its group.
const duplicateSignal = time.Second

// configErrors are those that a restart can't cure.
var configErrors = []error{
	admin.ErrBadRequest, admin.ErrInsecureBind, transport.ErrInsecureBind,
	membership.ErrOtherNode, membership.ErrBadID, membership.ErrCorruptIdentity,
	membership.ErrJoining, membership.ErrDiverged, membership.ErrOtherCluster,
	trust.ErrCorruptKeychain, trust.ErrOtherNode, trust.ErrNoKey, keys.ErrGone, keys.ErrPlain, node.ErrExpectTLS,
	consensus.ErrRestoreUnfinished, backup.ErrRecovering, store.ErrDamaged, node.ErrLogMissing,
	proxy.ErrInsecureBind, certfile.Err, admin.ErrPlainBind, node.ErrNoToken,
	datakey.ErrNeeded, datakey.ErrWrong, datakey.ErrLost,
}

// starter runs a node.
type starter struct {
	*printer
	o       Options
	env     environ
	signals func() (<-chan os.Signal, func()) // a seam for tests
}

func (a *starter) command() *cobra.Command {
	c := &cobra.Command{
		Use: "start [flags] [-- COMMAND [ARG...]]", Short: "Run a node, and with it a bot's program", Args: WorkerArgs,
		Long: "Run a node until SIGTERM or SIGINT: then it hands its shards and its leadership over and stops. It stays a member of its cluster.\n\n" +
			"A command after -- is the bot's worker: a program in discord.js or discord.py, unchanged. " +
			"One of the nodes that were given a command runs it. A node that stops hands its worker over first.\n\n" +
			"Every flag is also an environment variable, BOTNODE_ and its name in capitals, and a key of the file that --config names. The flag goes first, then the environment, then the file.",
		RunE: func(cmd *cobra.Command, command []string) error {
			dumps := crash.Abort() // before any secret is read
			cfg, err := a.config(cmd.Flags())
			if err != nil {
				return err
			}
			if err := a.addWorker(cfg, cmd.Flags(), command); err != nil {
				return err
			}
			if dumps != nil {
				cfg.notes = append(cfg.notes, "a crash may leave a core dump, with secrets in it: "+dumps.Error())
			}
			return a.start(cmd.Context(), cfg)
		},
	}
	addFlags(c.Flags(), scopeStart, scopeSeed)
	for _, d := range flags(scopeStart, scopeSeed) {
		if d.words != nil {
			_ = c.RegisterFlagCompletionFunc(d.name, cobra.FixedCompletions(d.words, cobra.ShellCompDirectiveNoFileComp)) // the flag exists
		}
	}
	return c
}

// notify delivers the signals that end a node.
func notify() (<-chan os.Signal, func()) {
	c := make(chan os.Signal, 2)
	signal.Notify(c, syscall.SIGTERM, os.Interrupt)
	return c, func() { signal.Stop(c) }
}

// running is a node with its servers.
type running struct {
	log    *zap.Logger
	node   *node.Node
	daemon *daemon.Daemon
	copies *copies // nil without --backup-s3
	fatal  chan error
}

func (a *starter) start(ctx context.Context, c *startConfig) error {
	signals, stopSignals := a.signals()
	defer stopSignals()
	r := &running{log: a.logger(c), fatal: make(chan error, 1)}
	c.say(r.log)
	heap := backup.LimitHeap()
	tuning, stopTuning := context.WithCancel(ctx)
	defer stopTuning()
	go collector.Tune(tuning)
	if err := r.unlessFatal(func() error { return a.begin(c, r) }); err != nil {
		return classify(explainDataDir(r.log, err))
	}
	r.log.Info("serving", zap.String("http", r.daemon.AdminAddr()), zap.String("cluster", c.node.ClusterAddr),
		zap.String("proxy", r.daemon.ProxyAddr()), zap.String("data_dir", c.node.DataDir),
		zap.String("version", c.node.Version), zap.Int64("heap_limit_mib", heap>>20))
	return r.wait(ctx, signals, c)
}

// begin opens everything and starts the node.
func (a *starter) begin(c *startConfig, r *running) error {
	if err := a.open(c, r); err != nil {
		return err
	}
	err := r.node.Start()
	if err == nil {
		err = r.daemon.Start()
	}
	if err != nil {
		return errors.Join(err, r.stop(context.Background()))
	}
	r.copies.start()
	return nil
}

// unlessFatal runs f, but stops waiting for it after a fatal error. The goroutine that reports the
// error blocks until the process ends (see die), and that may be f's.
func (r *running) unlessFatal(f func() error) error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	select {
	case err := <-done:
		return err
	case err := <-r.fatal:
		return r.broken(err)
	}
}

// broken logs a fatal error. There is no graceful shutdown, because the goroutine that reported it
// may hold the state's lock.
func (r *running) broken(err error) error {
	r.log.Error("the node can't go on", zap.String("code", "node_fatal"), zap.Error(err))
	_ = r.log.Sync() // standard error may not support Sync
	return err
}

// severed is like broken for a running node: it first cuts the node off, so that its peers notice at once.
func (r *running) severed(err error) error {
	if r.node != nil {
		r.node.Sever()
	}
	return r.broken(err)
}

// open acquires everything, in the order in which the addresses are needed.
func (a *starter) open(c *startConfig, r *running) (err error) {
	var undo []func() error
	defer func() {
		for i := len(undo) - 1; i >= 0 && err != nil; i-- {
			if failed := undo[i](); !errors.Is(failed, net.ErrClosed) {
				err = errors.Join(err, failed)
			}
		}
	}()
	plain, err := admin.Listen("--http-addr", c.httpAddr, c.adminToken != "" || c.node.Insecure)
	if err != nil {
		return err
	}
	undo = append(undo, plain.Close)
	h := host{dir: c.node.DataDir}
	if h.http, err = loadHTTPCert(c, r.log); err != nil {
		return err
	}
	meter := admin.NewMeter()
	o := daemon.Options{Worker: c.worker, MetricsAddr: c.metricsAddr}
	if o.Proxy, h.proxy, err = openProxy(c.proxy, meter, r.log); err != nil {
		return err
	}
	if o.Proxy.Listener != nil {
		undo = append(undo, o.Proxy.Listener.Close)
	}
	if err := r.openNode(c, plain.Addr().String(), meter); err != nil {
		return err
	}
	undo = append(undo, r.node.Kill)
	o.Admin = &admin.ServerOptions{Token: c.adminToken, Insecure: c.node.Insecure, Debugger: r.node}
	if o.Admin.Listener, err = secureHTTP(c, plain, h.http, r.node); err != nil {
		return err
	}
	h.node, h.https = r.node, o.Admin.Listener != plain
	if c.self.metrics, err = metricsHandler(h, meter); err != nil {
		return err
	}
	o.Admin.Metrics = c.self.metrics
	r.daemon, err = daemon.New(r.node, o)
	return err
}

// openNode makes the node, and gives it to the programs.
func (r *running) openNode(c *startConfig, httpAddr string, meter *admin.Meter) (err error) {
	o := c.node
	if err := errors.Join(joinElsewhere(&o, r.log), stayOut(&o, c.rejoin, r.log)); err != nil {
		return err
	}
	o.HTTPAddr, o.Logger, o.Fatal = httpAddr, r.log, r.die
	r.copies, o.Metrics = openCopies(c, r, meter)
	o.Inspect, o.ForgetLog = c.self.files, c.self.log.Clear
	if r.node, err = node.New(o); err != nil {
		return err
	}
	for _, attach := range c.attach {
		attach(r.node)
	}
	return nil
}

// die reports a fatal error and blocks until the process ends. Its caller may hold locks, and must not continue.
func (r *running) die(err error) {
	select {
	case r.fatal <- err:
	default:
	}
	select {}
}

// wait runs the node until it is told to stop, has left, or can't go on.
func (r *running) wait(ctx context.Context, signals <-chan os.Signal, c *startConfig) error {
	dir := c.node.DataDir
	select {
	case err := <-r.fatal:
		return r.severed(err)
	case <-r.node.StoodDown():
		return r.yield(dir)
	case <-r.node.Left():
		r.log.Info("the node has left its cluster; stopping")
		if !c.rejoin {
			if err := markLeft(dir); err != nil {
				return err
			}
		}
		return r.gone(r.stop, dir)
	case s := <-signals:
		r.log.Info(stoppingText(c.worker != nil), zap.Stringer("signal", s))
	case <-ctx.Done():
		r.log.Info("stopping")
	}
	if err := r.leave(signals, c.worker != nil); err != nil {
		return err
	}
	select {
	case <-r.node.StoodDown():
		return r.yield(dir)
	default:
		return r.endOrBreak(signals, r.stop)
	}
}

// stoppingText says what a node does after a signal.
func stoppingText(worker bool) string {
	if worker {
		return "stopping: the worker, then shards and leadership are handed over; " + hurryText
	}
	return "stopping: shards and leadership are handed over; a second signal ends the node at once"
}

// leave hands the workers over.
func (r *running) leave(signals <-chan os.Signal, worker bool) error {
	var hurry func()
	if worker {
		hurry = r.daemon.Hurry
	}
	err := awaitLeave(r.daemon.Leave, hurry, signals, r.fatal, r.log)
	if _, hard := errors.AsType[exitError](err); err != nil && !hard {
		return r.severed(err)
	}
	return err
}

// gone ends a node that has left its cluster.
func (r *running) gone(stop func(context.Context) error, dir string) error {
	if err := r.endOrBreak(nil, stop); err != nil {
		return err
	}
	return wipe(dir)
}

// endOrBreak shuts down gracefully, unless a second signal or a fatal error arrives, or it takes too long.
func (r *running) endOrBreak(signals <-chan os.Signal, stop func(context.Context) error) error {
	done := make(chan error, 1)
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	go func() { done <- stop(ctx) }()
	for begun := time.Now(); ; {
		select {
		case err := <-done:
			r.log.Info("stopped")
			return err
		case err := <-r.fatal:
			return r.severed(err)
		case <-ctx.Done():
			return r.severed(errStopHangs)
		case <-signals:
			if time.Since(begun) >= duplicateSignal {
				return stoppedHard(r.log)
			}
		}
	}
}

// stop ends the node and what serves around it.
func (r *running) stop(ctx context.Context) error {
	copied := r.copies.stop()
	defer copied() // after the hand-over, which must not wait for a storage
	return r.daemon.Stop(ctx)
}

// stateFiles are what a node keeps in its data directory.
var stateFiles = []string{
	"wal", "raft.db", "snapshots", "extent", "vote.json", "restoring.json", "recovery.json", "node.json", "founding",
	trust.FileName, datakey.FileName, elsewhereFile,
	history.AnsweredFile, history.SeriesFile, stories.Folder, forget.PurgedFile,
}

// wipe clears the data directory of a node that has left its cluster. It removes only the files
// that nodes create, and not the lock, which another process may hold.
func wipe(dir string) error {
	var errs []error
	for _, name := range stateFiles {
		errs = append(errs, os.RemoveAll(filepath.Join(dir, name)))
	}
	return errors.Join(errs...)
}
