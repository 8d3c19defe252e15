package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"go.uber.org/zap"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/admin/console"
	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/internal/certfile"
	"github.com/botnode/botnode/internal/collector"
	"github.com/botnode/botnode/internal/crash"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/backup"
	"github.com/botnode/botnode/node/history"
	"github.com/botnode/botnode/node/keys"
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
		Use: "start", Short: "Run a node", Args: exactly(),
		Long: "Run a node until SIGTERM or SIGINT: then it hands its shards and its leadership over and stops. It stays a member of its cluster.\n\n" +
			"Every flag is also an environment variable, BOTNODE_ and its name in capitals, and a key of the file that --config names. The flag goes first, then the environment, then the file.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			dumps := crash.Abort() // before any secret is read
			cfg, err := a.config(cmd.Flags())
			if err != nil {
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
	admin  *admin.Server
	extra  *admin.Server // /metrics alone; nil without --metrics-addr
	proxy  *proxyServer  // nil without --proxy-addr
	copies *copies       // nil without --backup-s3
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
	r.admin.Start()
	if r.extra != nil {
		r.extra.Start()
	}
	r.log.Info("serving", zap.String("http", r.admin.Addr()), zap.String("cluster", c.node.ClusterAddr),
		zap.String("proxy", r.proxy.addr()), zap.String("data_dir", c.node.DataDir), zap.String("version", c.node.Version),
		zap.Int64("heap_limit_mib", heap>>20))
	return r.wait(ctx, signals, c)
}

// begin opens everything and starts the node.
func (a *starter) begin(c *startConfig, r *running) error {
	if err := a.open(c, r); err != nil {
		return err
	}
	err := r.node.Start()
	if err == nil {
		err = r.proxy.start(r.node)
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
func (a *starter) open(c *startConfig, r *running) error {
	ln, err := admin.Listen("--http-addr", c.httpAddr, c.adminToken != "" || c.node.Insecure)
	if err != nil {
		return err
	}
	cert, err := loadHTTPCert(c, r.log)
	if err != nil {
		return errors.Join(err, ln.Close())
	}
	meter := admin.NewMeter()
	if r.proxy, err = openProxy(c, meter, r.log); err != nil {
		return errors.Join(err, ln.Close())
	}
	o := c.node
	if err := errors.Join(joinElsewhere(&o, r.log), stayOut(&o, c.rejoin, r.log)); err != nil {
		return errors.Join(err, r.proxy.close(), ln.Close())
	}
	o.HTTPAddr, o.Logger, o.Fatal = ln.Addr().String(), r.log, r.die
	r.copies, o.Metrics = openCopies(c, r, meter)
	o.Inspect = c.self.files
	if r.node, err = node.New(o); err != nil {
		return errors.Join(err, r.proxy.close(), ln.Close())
	}
	plain := ln
	if ln, err = secureHTTP(c, ln, cert, r.node); err != nil {
		return errors.Join(err, r.proxy.close(), ln.Close(), r.node.Kill())
	}
	for _, attach := range c.attach {
		attach(r.node)
	}
	metrics, err := metricsHandler(host{node: r.node, dir: o.DataDir, http: cert, https: ln != plain, proxy: r.proxy}, meter)
	c.self.metrics = metrics
	if err == nil {
		r.admin, err = admin.NewServer(admin.ServerOptions{
			Listener: ln, Backend: r.node.Admin(), Token: c.adminToken, Insecure: o.Insecure, Metrics: metrics, Logger: r.node.Logger().Named("admin"),
			Root: console.Handler(), Overview: r.node.Overview, Sealer: r.node,
			Debugger: r.node,
		})
	}
	if err == nil && c.metricsAddr != "" {
		r.extra, err = admin.NewServer(admin.ServerOptions{
			Addr: c.metricsAddr, MetricsOnly: true, Backend: r.node.Admin(), Metrics: metrics, Logger: r.log.Named("metrics"),
		})
	}
	if err != nil {
		return errors.Join(err, r.proxy.close(), ln.Close(), r.node.Kill())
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
		r.log.Info("stopping: shards and leadership are handed over; a second signal ends the node at once", zap.Stringer("signal", s))
	case <-ctx.Done():
		r.log.Info("stopping")
	}
	select {
	case <-r.node.StoodDown():
		return r.yield(dir)
	default:
		return r.endOrBreak(signals, r.stop)
	}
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
				r.log.Warn("ended at once by a second signal", zap.String("code", "stopped_hard"))
				return exitError{admin.ExitFailed}
			}
		}
	}
}

// stop closes the proxy first, so that its clients move while the node can still act for them. The
// node stops before the admin API, so that the API responds during the hand-over.
func (r *running) stop(ctx context.Context) error {
	copied := r.copies.stop()
	defer copied() // after the hand-over, which must not wait for a storage
	err := r.proxy.close()
	err = errors.Join(err, r.node.Stop(ctx))
	bounded, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	err = errors.Join(err, r.admin.Stop(bounded))
	if r.extra != nil {
		err = errors.Join(err, r.extra.Stop(bounded))
	}
	return err
}

// stateFiles are what a node keeps in its data directory.
var stateFiles = []string{
	"wal", "raft.db", "snapshots", "extent", "vote.json", "restoring.json", "recovery.json", "node.json", "founding",
	trust.FileName, elsewhereFile,
	history.AnsweredFile,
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
