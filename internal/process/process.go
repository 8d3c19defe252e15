// Package process wires a node to what runs beside it: the admin API, the metrics, the proxy, the worker's supervisor
// and the backup copier. `botnode start`, `botnode dev` and node/lab all start their nodes here.
//
// A process stops in this order:
//
//  1. PrepareStop: the workers are handed over. They need the proxy and a working node to finish their events. The node
//     then stays while a worker on another node needs its vote.
//  2. Stop: the node hands its shards and its leadership over. The proxy sends its clients away meanwhile, and still
//     answers their last requests.
//  3. The proxy closes, while the node can still act for it. Then the node ends.
//  4. The admin API closes last, so that it answers throughout.
//
// Flags, signals and exit codes belong to package cli.
package process

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/internal/base/cleanup"
	"github.com/botnode/botnode/internal/diagnostics/metrics"
	"github.com/botnode/botnode/internal/storage/offsite"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/proxy"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/execs"
	"github.com/botnode/botnode/worker/files"
	"github.com/botnode/botnode/worker/folder"
)

// remoteTimeout bounds the hand-over of the workers that `botnode run` runs through this node.
const remoteTimeout = worker.DefaultStartTimeout + worker.DefaultDrainTimeout

// Options configure a Process. With Node alone it serves nothing but the cluster's own port.
type Options struct {
	// Node needs a Logger.
	Node node.Options
	// Prepare, if set, may change the data directory and the node's options. It runs after the ports are bound, so that
	// starting a node that is already running fails before Prepare changes anything.
	Prepare func(*node.Options) error

	// Admin serves the admin API and the console.
	Admin Endpoint
	// AdminToken gives all rights at Admin; "" for none.
	AdminToken string
	// Metrics has the node collect metrics, which Admin serves.
	Metrics bool
	// MetricsAddr is a further address that serves only the metrics; "" for none. It needs Admin.
	MetricsAddr string
	// LogDropped counts the lines that the log has lost, for the metrics. May be nil.
	LogDropped func() int

	// Proxy serves the proxy's clients. The caller has checked that its address may be exposed.
	Proxy Endpoint
	// ProxyURL is the address that clients use, if it isn't Proxy's own.
	ProxyURL string
	// Files are paths of Worker that the node adds to the cluster's replicated paths.
	Files files.Paths
	// PrivatePaths are the node's own files and folders, which must not be replicated; "" is ignored.
	PrivatePaths []string
	// Worker is the node's worker; nil for none.
	Worker *worker.Options
	// Survey has the node report the code and the state files in its worker's folder.
	Survey bool
	// Offsite is where backups are copied to; nil for nowhere. It implies Metrics.
	Offsite *offsite.Target
}

// Process is a node with its servers. Drain and Hurry may be called at any time after Start.
type Process struct {
	o    Options
	node *node.Node

	adminPort, proxyPort port
	adminServers         []*admin.Server
	meter                *metrics.Meter // nil without Options.Metrics
	metrics              http.Handler   // nil without Options.Metrics
	proxyOptions         proxy.Options
	proxy                *proxy.Server      // nil before Start, and without listeners
	supervisor           *worker.Supervisor // nil without a worker
	copier               *copier            // nil without Options.Offsite

	router      *execs.Router           // reaches the commands of `botnode exec`
	closeRunner func()                  // kills those that run here
	folder      *folder.Folder          // nil without a worker
	workerLoops []func(context.Context) // the work in the background that belongs to the worker

	cleanups                cleanup.Stack // of everything but the node
	closeWorker, closeProxy func()        // run their cleanups early
	aborting                atomic.Bool   // the proxy is to break its connections

	hurrying context.Context // ends with Hurry
	hurry    context.CancelFunc
}

// New binds the ports and opens the data directory. Nothing runs until Start. If it fails, it has released all that
// it acquired.
func New(o Options) (*Process, error) {
	p := &Process{o: o, closeWorker: func() {}, closeRunner: func() {}, closeProxy: func() {}}
	p.hurrying, p.hurry = context.WithCancel(context.Background())
	steps := []func() error{p.openPorts, p.openNode, p.openRouter, p.openAdmin, p.openProxy, p.openWorker}
	for _, open := range steps {
		if err := open(); err != nil {
			return nil, errors.Join(err, p.Kill())
		}
	}
	return p, nil
}

// openNode makes the node, and gives it to the bots' programs.
func (p *Process) openNode() (err error) {
	o := p.o.Node
	if p.o.Prepare != nil {
		if err := p.o.Prepare(&o); err != nil {
			return err
		}
	}
	if p.adminPort.listener != nil {
		o.HTTPAddr = p.AdminAddr()
	}
	o.ServerAddrs = map[string]string{
		"--http-addr": p.o.Admin.Addr, "--proxy-addr": p.o.Proxy.Addr, "--metrics-addr": p.o.MetricsAddr,
	}
	if p.o.Metrics || p.o.Offsite != nil {
		p.meter = metrics.NewMeter()
		o.Metrics = p.meter
	}
	if p.o.Offsite != nil {
		o.Metrics = p.openCopier()
		o.Backup.Bucket = p.o.Offsite
	}
	if p.node, err = node.New(o); err != nil {
		return err
	}
	for _, bot := range o.Bots {
		if attach := bot.Attach; attach != nil {
			attach(p.node)
		}
	}
	return nil
}

// Start starts the node, and then its servers. After an error the caller calls Stop or Kill.
func (p *Process) Start() error {
	if err := p.node.Start(); err != nil {
		return err
	}
	if err := p.startProxy(); err != nil {
		return err
	}
	if p.supervisor != nil {
		p.startWorkerLoops()
		p.supervisor.Start()
	}
	p.node.ServeExecs(p.router.Handle)
	for _, s := range p.adminServers {
		s.Start()
	}
	if p.copier != nil {
		p.copier.start()
	}
	return nil
}

// Node returns the process's node.
func (p *Process) Node() *node.Node { return p.node }

// AdminAddr returns the address of the admin API, "" for none.
func (p *Process) AdminAddr() string { return p.adminPort.addr() }

// ProxyAddr returns the address at which the proxy serves clients, "" for none.
func (p *Process) ProxyAddr() string { return p.proxyPort.addr() }

// Metrics returns the handler of /metrics, nil for none.
func (p *Process) Metrics() http.Handler { return p.metrics }

// Drain hands over the node's own worker, and those that run elsewhere through its proxy. The workers' timeouts
// bound it.
func (p *Process) Drain() {
	var wg sync.WaitGroup
	defer wg.Wait()
	if p.supervisor != nil {
		wg.Go(p.supervisor.Leave)
	}
	if p.router.Runner != nil {
		wg.Go(p.drainRunner)
	}
	if p.proxy != nil {
		ctx, cancel := context.WithTimeout(p.hurrying, remoteTimeout)
		defer cancel()
		p.proxy.HandOver(ctx)
	}
}

// PrepareStop calls Drain, and then stays while a worker on another node needs this node's vote. It stays no longer
// than its own work could have kept it, so that the stop timeout of whatever supervises the process still fits.
func (p *Process) PrepareStop() {
	limit := cmp.Or(p.o.Node.HandlerDrainTimeout, node.DefaultHandlerDrainTimeout)
	if p.supervisor != nil {
		limit = p.supervisor.LeaveTimeout()
	}
	ctx, cancel := context.WithTimeout(p.hurrying, limit)
	defer cancel()
	p.node.PrepareStop(ctx, p.Drain)
}

// Hurry makes Drain stop the workers without waiting for their replacements on other nodes. It also ends the stay of
// PrepareStop.
func (p *Process) Hurry() {
	p.hurry()
	if p.supervisor != nil {
		p.supervisor.Hurry()
	}
}

// Stop ends the process gracefully. A worker that wasn't drained is killed. ctx bounds the node's hand-over.
func (p *Process) Stop(ctx context.Context) error {
	if p.copier != nil {
		p.copier.cancel() // a cleanup waits for the copier later, so that it can't delay the hand-over
	}
	p.hurry()
	p.closeRunner()
	p.closeWorker()
	err := p.node.StopWith(ctx, p.closeProxy)
	return errors.Join(err, p.CloseServers())
}

// CloseServers ends everything but the node. The proxy sends its clients to other nodes.
func (p *Process) CloseServers() error {
	p.hurry()
	return p.cleanups.Run()
}

// AbortServers is CloseServers as a crash would do it: the proxy's connections break without notice.
func (p *Process) AbortServers() error {
	p.aborting.Store(true)
	p.closeProxy()
	return p.CloseServers()
}

// Kill ends the process without any hand-over.
func (p *Process) Kill() error {
	err := p.AbortServers()
	if p.node == nil {
		return err
	}
	return errors.Join(err, p.node.Kill())
}
