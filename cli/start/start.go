package start

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"
	"go.uber.org/zap"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/internal/diagnostics/logqueue"
	"github.com/botnode/botnode/internal/network/certfile"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/process"
	"github.com/botnode/botnode/internal/storage/datakey"
	"github.com/botnode/botnode/internal/system/crash"
	"github.com/botnode/botnode/internal/system/gctune"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/backup"
	"github.com/botnode/botnode/node/filehistory"
	"github.com/botnode/botnode/node/forget"
	"github.com/botnode/botnode/node/keys"
	"github.com/botnode/botnode/node/logs"
	"github.com/botnode/botnode/node/report"
	"github.com/botnode/botnode/node/why"
	"github.com/botnode/botnode/proxy"
	"github.com/botnode/botnode/transport"
	"github.com/botnode/botnode/trust"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/survey"
)

// stopMargin is what a graceful shutdown may take beyond the wait for handlers.
const stopMargin = 8 * time.Second

// errStopHangs ends a process whose shutdown waits for something that can't be interrupted.
var errStopHangs = errors.New("shutdown timed out; exiting anyway")

// DuplicateSignal is how long after the first signal further signals count as duplicates. `timeout` and
// some supervisors send two at once, to the process and to its group.
const DuplicateSignal = time.Second

// configErrors are the errors that come from the configuration or the data directory, so that a restart can't cure
// them.
var configErrors = []error{
	errs.ErrBadRequest, errs.ErrInsecureBind, transport.ErrInsecureBind,
	membership.ErrOtherNode, membership.ErrBadID, membership.ErrCorruptIdentity,
	membership.ErrJoining, membership.ErrDiverged, membership.ErrContradicted, membership.ErrOtherCluster,
	trust.ErrCorruptKeychain, trust.ErrOtherNode, trust.ErrNoKey, keys.ErrGone, keys.ErrPlain, node.ErrExpectTLS,
	consensus.ErrRestoreUnfinished, backup.ErrRecovering, store.ErrDamaged, node.ErrLogMissing,
	proxy.ErrInsecureBind, certfile.Err, errs.ErrPlainBind, node.ErrNoToken,
	datakey.ErrNeeded, datakey.ErrWrong, datakey.ErrLost,
}

// Starter runs a node.
type Starter struct {
	*terminal.Printer
	Options Options
	Env     input.Environ
	Signals func() (<-chan os.Signal, func()) // a seam for tests
	queue   *logqueue.Queue                   // buffers writes to standard error; nil until there is a log
}

// Options are the options of the command line that concern a node. Package cli explains them.
type Options struct {
	Version  string
	Environ  func() []string
	Programs []Program
	Builtins map[string]func() Program
	Host     Host
}

// Command returns `botnode start`.
func (a *Starter) Command() *cobra.Command {
	c := &cobra.Command{
		Use: "start [flags] [-- COMMAND [ARG...]]", Short: "Run a node, optionally with a discord.js or discord.py bot",
		Args: a.checkArgs,
		Long: "Run a node. On SIGTERM or SIGINT it hands over its shards and leadership and stops, " +
			"but remains a member of its cluster. " +
			"To start a bot again after `botnode stop`, use `botnode resume`.\n\n" +
			"A command after -- is the bot's worker: an unmodified discord.js or discord.py program. " +
			"If several nodes have the command, the worker is active on one of them. " +
			"Before that node stops, the worker moves to another.\n\n" +
			"Each flag can also be set in the environment (--data-dir is BOTNODE_DATA_DIR) or in the --config file " +
			"(data_dir). Flags override the environment, which overrides the file.",
		RunE: func(cmd *cobra.Command, command []string) error {
			var dumps error
			if a.Options.Host == nil {
				dumps = crash.Abort() // before any secret is read
			}
			workDir := worker.WorkingDir()
			cfg, err := a.Config(cmd.Flags())
			if err != nil {
				return err
			}
			cfg.AnchorPaths(workDir)
			if err := cfg.readAcceptDeploys(cmd.Flags(), command); err != nil {
				return err
			}
			if err := a.addWorker(cfg, cmd.Flags(), command); err != nil {
				return err
			}
			if err := cfg.readFiles(cmd.Flags(), command); err != nil {
				return err
			}
			if dumps != nil {
				cfg.Notes = append(cfg.Notes,
					"can't disable core dumps, so a crash may write secrets to disk: "+dumps.Error())
			}
			return a.start(cmd.Context(), cfg)
		},
	}
	c.Example = a.examples()
	input.AddFlags(c.Flags(), input.ScopeStart, input.ScopeSeed)
	for _, d := range input.InScope(input.ScopeStart, input.ScopeSeed) {
		if d.Words != nil {
			input.CompleteFlag(c, d.Name, d.Words)
		}
	}
	return c
}

// examples returns the two usual ways to start a node.
func (a *Starter) examples() string {
	command := " -- node bot.js"
	if len(a.Options.Programs) > 0 {
		command = ""
	}
	return "  DISCORD_TOKEN=... botnode start --bootstrap" + command + "\n" +
		"  botnode start --join 10.0.0.1:7101 --join-token-file join.txt \\\n" +
		"    --cluster-addr 10.0.0.2:7101" + command
}

// running is a node with its servers.
type running struct {
	log     *zap.Logger
	process *process.Process
	fatal   chan error
	host    Host          // nil outside of tests
	drain   time.Duration // of --handler-drain-timeout
}

func (a *Starter) start(ctx context.Context, c *Config) error {
	signals, stopSignals := a.Signals()
	defer stopSignals()
	c.Node.Logger = a.Logger(c)
	r := &running{
		log: c.Node.LoggerWithID(), fatal: make(chan error, 1), host: a.Options.Host, drain: c.Node.HandlerDrainTimeout,
	}
	c.LogNotes(r.log)
	var heap int64
	var isLocked bool
	if r.host == nil {
		isLocked = crash.LockProgram() == nil // most containers don't allow it
		heap = backup.LimitHeap()
		tuning, stopTuning := context.WithCancel(ctx)
		defer stopTuning()
		go gctune.Tune(tuning, fileset.BlockSize)
	}
	if err := r.unlessFatal(func() error { return r.begin(c) }); err != nil {
		return classify(explainDataDir(r.log, err))
	}
	r.log.Info("serving", zap.String("http", r.process.AdminAddr()), zap.String("cluster", c.Node.ClusterAddr),
		zap.String("proxy", r.process.ProxyAddr()), zap.String("data_dir", c.Node.DataDir),
		zap.String("version", c.Node.Version), zap.Int64("heap_limit_mib", heap>>20),
		zap.Bool("program_locked", isLocked))
	return r.wait(ctx, signals, c)
}

// begin opens everything and starts the node.
func (r *running) begin(c *Config) (err error) {
	newProcess := process.New
	if r.host != nil {
		newProcess = r.host.NewProcess
	}
	if r.process, err = newProcess(r.processOptions(c)); err != nil {
		return err
	}
	if err := hideFromGit(c.Node.DataDir); err != nil {
		r.log.Info("can't write a .gitignore into the data directory", zap.Error(err))
	}
	c.self.metrics = r.process.Metrics()
	if c.offsite != nil {
		r.log.Info("new backups will be copied to S3 "+
			"storage", zap.Stringer("to", c.offsite), zap.String("credentials", c.credentials.Name))
	}
	if err := r.process.Start(); err != nil {
		return errors.Join(err, r.process.Stop(context.Background()))
	}
	return nil
}

func (r *running) processOptions(c *Config) process.Options {
	n := c.Node
	n.Fatal = r.die
	n.CaptureCrashes = r.host == nil
	n.Inspect = c.self.files
	n.ForgetLog = c.self.log.Clear
	return process.Options{
		Node: n,
		Prepare: func(o *node.Options) error {
			return errors.Join(followRedirect(o, r.log), preventRejoin(o, c.rejoin, r.log))
		},
		Admin:        process.Endpoint{Addr: c.HTTPAddr, CertFile: c.HTTPCert[0], KeyFile: c.HTTPCert[1]},
		AdminToken:   c.AdminToken,
		Metrics:      true,
		MetricsAddr:  c.metricsAddr,
		LogDropped:   c.logDropped,
		Proxy:        process.Endpoint{Addr: c.proxy.addr, CertFile: c.proxy.cert, KeyFile: c.proxy.key},
		ProxyURL:     c.proxy.publicURL,
		Files:        c.files,
		Worker:       c.worker,
		Survey:       true,
		PrivatePaths: c.ownPaths,
		Offsite:      c.offsite,
	}
}

// unlessFatal runs f, but stops waiting for f after a fatal error. The goroutine that reports a fatal error blocks
// until the process ends (see die), so if f reports the error, f never returns.
func (r *running) unlessFatal(f func() error) error {
	if r.host != nil {
		return f()
	}
	done := make(chan error, 1)
	go func() { done <- f() }()
	select {
	case err := <-done:
		return err
	case err := <-r.fatal:
		return r.logFatal(err)
	}
}

// logFatal logs a fatal error. There is no graceful shutdown, because the goroutine that reported it
// may hold the state's lock.
func (r *running) logFatal(err error) error {
	r.log.Error("fatal error; the node is exiting", zap.String("code", "node_fatal"), zap.Error(err))
	return err
}

// isolateAndLog is like logFatal for a running node: it first cuts the node off, so that its peers notice at once.
func (r *running) isolateAndLog(err error) error {
	if r.process != nil {
		r.process.Node().Sever()
	}
	if errors.Is(err, membership.ErrContradicted) { // a restart can't cure it
		return classify(explainDataDir(r.log, err))
	}
	return r.logFatal(err)
}

// die reports a fatal error and blocks until the process ends. Its caller may hold locks, and must not continue.
func (r *running) die(err error) {
	select {
	case r.fatal <- err:
	default:
	}
	if r.host == nil {
		select {}
	}
}

// wait runs the node until it is told to stop, has left, or can't go on.
func (r *running) wait(ctx context.Context, signals <-chan os.Signal, c *Config) error {
	dir := c.Node.DataDir
	select {
	case err := <-r.fatal:
		return r.isolateAndLog(err)
	case <-r.process.Node().StoodDown():
		return r.stopAndRedirect(dir)
	case <-r.process.Node().Left():
		r.log.Info("the node has left its cluster; stopping")
		if !c.rejoin {
			if err := markLeft(dir); err != nil {
				return err
			}
		}
		defer r.process.Node().StripStoodDown() // no purge will follow
		return r.stopAndWipe(r.process.Stop, dir)
	case s := <-signals:
		r.log.Info(stoppingText(c.worker != nil), zap.Stringer("signal", s))
	case <-ctx.Done():
		r.log.Info("stopping")
	}
	if err := r.leave(signals, c.worker != nil); err != nil {
		return err
	}
	select {
	case <-r.process.Node().StoodDown():
		return r.stopAndRedirect(dir)
	default:
		return r.shutdown(signals, r.process.Stop)
	}
}

// stoppingText says what a node does after a signal.
func stoppingText(worker bool) string {
	if worker {
		return "stopping: handing over the worker, then shards and leadership; " + hurryText
	}
	return "stopping: handing over shards and leadership; a second signal exits immediately"
}

// leave hands the node's workers over to other nodes, before the node shuts down.
func (r *running) leave(signals <-chan os.Signal, worker bool) error {
	var hurry func()
	if worker {
		hurry = r.process.Hurry
	}
	err := awaitLeave(r.process.PrepareStop, hurry, signals, r.fatal, r.log)
	if _, hard := errors.AsType[terminal.ExitError](err); err != nil && !hard {
		return r.isolateAndLog(err)
	}
	return err
}

// stopAndWipe ends a node that has left its cluster.
func (r *running) stopAndWipe(stop func(context.Context) error, dir string) error {
	if err := r.shutdown(nil, stop); err != nil {
		return err
	}
	return wipe(dir)
}

// shutdown shuts down gracefully, unless a second signal or a fatal error arrives, or it takes too long.
func (r *running) shutdown(signals <-chan os.Signal, stop func(context.Context) error) error {
	done := make(chan error, 1)
	ctx, cancel := context.WithTimeout(context.Background(), max(r.drain, node.DefaultHandlerDrainTimeout)+stopMargin)
	defer cancel()
	go func() { done <- stop(ctx) }()
	for begun := time.Now(); ; {
		select {
		case err := <-done:
			r.log.Info("stopped")
			return err
		case err := <-r.fatal:
			return r.isolateAndLog(err)
		case <-ctx.Done():
			return r.isolateAndLog(errStopHangs)
		case <-signals:
			if time.Since(begun) >= DuplicateSignal {
				return stoppedHard(r.log)
			}
		}
	}
}

// StateFiles are what a node keeps in its data directory.
var StateFiles = []string{
	"wal", "raft.db", "snapshots", "extent", "vote.json", "restoring.json", "recovery.json", "node.json", "founding",
	trust.FileName, datakey.FileName, redirectFile, crash.FileName, crash.UnreportedFileName, crash.RecentFileName,
	report.AnsweredFile, report.SeriesFile, why.StoriesDir, logs.Dir, forget.PurgedFile, survey.ProvenFile,
	filehistory.Dir,
}

// wipe clears the data directory of a node that has left its cluster. It removes only the files
// that nodes create, and not the lock, which another process may hold.
func wipe(dir string) error {
	var errs []error
	for _, name := range StateFiles {
		errs = append(errs, os.RemoveAll(filepath.Join(dir, name)))
	}
	return errors.Join(errs...)
}
