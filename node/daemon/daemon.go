// Package daemon puts around a node what serves with it: the admin API, the proxy, and the supervisor of its worker.
// It stops them in this order:
//
//  1. Leave: the workers are handed over. A copy needs the proxy and a fresh node to finish its events.
//  2. Stop: the node hands its shards and its leadership over. The proxy sends its clients away meanwhile, and still
//     answers their last requests.
//  3. The proxy closes, while the node can still act for it. Then the node ends.
//  4. The admin API closes last, so that it can be asked throughout.
//
// Flags, signals and exit codes are the command line's.
package daemon

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/admin/console"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/proxy"
	"github.com/botnode/botnode/worker"
)

const (
	// adminTimeout is how long the admin API's requests may take at the end.
	adminTimeout = 3 * time.Second
	// remoteTimeout bounds the hand-over of the workers that `botnode run` runs through this node.
	remoteTimeout = worker.DefaultStartTimeout + worker.DefaultDrainTimeout
)

// Options say what serves around a node. New fills in what leads to the node, and the loggers that are nil.
type Options struct {
	// Admin is the admin API with the console; nil for none.
	Admin *admin.ServerOptions
	// MetricsAddr serves Admin's metrics alone; "" for nowhere.
	MetricsAddr string
	// Proxy serves clients if it has a Listener, and the worker in any case.
	Proxy proxy.Options
	// Worker is the node's worker; nil for none.
	Worker *worker.Options
}

// Daemon is a node's servers and its supervisor. Leave and Hurry may be called at any time after Start.
type Daemon struct {
	node       *node.Node
	admins     []*admin.Server // the admin API first
	proxying   proxy.Options
	proxy      *proxy.Server      // nil before Start, and without listeners
	supervisor *worker.Supervisor // nil without a worker

	hurrying context.Context // ends with Hurry
	hurry    context.CancelFunc
}

// New acquires what Start needs, for a node that may not have started yet. It takes over the listeners of o, unless
// it fails.
func New(n *node.Node, o Options) (*Daemon, error) {
	d := &Daemon{node: n, proxying: o.Proxy}
	d.proxying.Backend, d.proxying.Stories = n, n.Recorder()
	d.hurrying, d.hurry = context.WithCancel(context.Background())
	err := d.openAdmin(o)
	if err == nil && o.Worker != nil {
		err = d.openWorker(*o.Worker)
	}
	if err != nil {
		return nil, errors.Join(err, d.closeAdmin())
	}
	return d, nil
}

func (d *Daemon) openAdmin(o Options) error {
	if o.Admin == nil {
		return nil
	}
	n, api := d.node, *o.Admin
	api.Backend, api.Root, api.Overview, api.Sealer = n.Admin(), console.Handler(), n.Overview, n
	api.Logger = n.Logger().Named("admin")
	all := []admin.ServerOptions{api}
	if o.MetricsAddr != "" {
		all = append(all, admin.ServerOptions{
			Addr: o.MetricsAddr, MetricsOnly: true, Backend: api.Backend, Metrics: api.Metrics,
			Logger: n.Logger().Named("metrics"),
		})
	}
	for _, o := range all {
		s, err := admin.NewServer(o)
		if err != nil {
			return err
		}
		d.admins = append(d.admins, s)
	}
	return nil
}

// openWorker makes the supervisor, and the proxy's loopback port for it.
func (d *Daemon) openWorker(o worker.Options) error {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return fmt.Errorf("no loopback port for the worker: %w", err)
	}
	o.Nodes, o.Key = []worker.Node{{Addr: ln.Addr().String()}}, rand.Text()
	o.Logger = d.node.Logger().Named("worker")
	if d.supervisor, err = worker.New(o); err != nil {
		return errors.Join(err, ln.Close())
	}
	d.proxying.Local, d.proxying.LocalSecret = ln, o.Key
	return nil
}

// Start serves, once the node has started. After an error the caller calls Stop or Close.
func (d *Daemon) Start() (err error) {
	if d.proxying.Listener != nil || d.proxying.Local != nil {
		if d.proxy, err = proxy.New(d.proxying); err != nil {
			return err
		}
		d.node.SetWorkers(d.Leave)
	}
	if d.proxying.Listener != nil {
		d.node.ServesProxy(d.ProxyAddr(), d.proxy.Clients)
	}
	if d.supervisor != nil {
		d.supervisor.Start()
	}
	for _, s := range d.admins {
		s.Start()
	}
	return nil
}

// AdminAddr returns the address of the admin API, "" for none.
func (d *Daemon) AdminAddr() string {
	if len(d.admins) == 0 {
		return ""
	}
	return d.admins[0].Addr()
}

// ProxyAddr returns the address at which the proxy serves clients, "" for none.
func (d *Daemon) ProxyAddr() string {
	if d.proxying.Listener == nil {
		return ""
	}
	return d.proxying.Listener.Addr().String()
}

// Leave hands over the node's own worker, and those that run elsewhere through its proxy. The workers' timeouts
// bound it.
func (d *Daemon) Leave() {
	var wg sync.WaitGroup
	defer wg.Wait()
	if d.supervisor != nil {
		wg.Go(d.supervisor.Leave)
	}
	if d.proxy != nil {
		ctx, cancel := context.WithTimeout(d.hurrying, remoteTimeout)
		defer cancel()
		d.proxy.HandOver(ctx)
	}
}

// Hurry makes Leave wait for no successors.
func (d *Daemon) Hurry() {
	d.hurry()
	if d.supervisor != nil {
		d.supervisor.Hurry()
	}
}

// Stop ends the node and all around it. A worker that hasn't left is killed. ctx bounds the node's hand-over.
func (d *Daemon) Stop(ctx context.Context) error {
	killed := d.closeWorker()
	closeProxy := sync.OnceValue(d.closeProxy)
	err := d.node.StopWith(ctx, func() { _ = closeProxy() }) // its error is read below
	return errors.Join(killed, err, closeProxy(), d.closeAdmin())
}

// Close ends what is around the node, and leaves the node to the caller.
func (d *Daemon) Close() error {
	return errors.Join(d.closeWorker(), d.closeProxy(), d.closeAdmin())
}

// Abort is Close as the death of the process would do it: the proxy's connections break without notice.
func (d *Daemon) Abort() error {
	if d.proxy != nil {
		d.proxy.Abort()
	}
	return errors.Join(d.closeWorker(), d.closeAdmin())
}

func (d *Daemon) closeWorker() error {
	d.hurry()
	if d.supervisor == nil {
		return nil
	}
	return d.supervisor.Close()
}

// closeProxy sends the proxy's clients to other nodes.
func (d *Daemon) closeProxy() (err error) {
	if d.proxy != nil {
		return d.proxy.Close()
	}
	for _, ln := range []net.Listener{d.proxying.Listener, d.proxying.Local} {
		if ln != nil {
			err = errors.Join(err, ln.Close())
		}
	}
	return err
}

func (d *Daemon) closeAdmin() (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), adminTimeout)
	defer cancel()
	for _, s := range d.admins {
		err = errors.Join(err, s.Stop(ctx))
	}
	return err
}
