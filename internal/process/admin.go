package process

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/admin/console"
	"github.com/botnode/botnode/internal/network/certfile"
	"github.com/botnode/botnode/internal/operator/errs"
)

// adminTimeout is how long an admin server's requests may take when it stops.
const adminTimeout = 3 * time.Second

// openAdmin makes the servers of the admin API and of the metrics.
func (p *Process) openAdmin() error {
	if p.adminPort.listener == nil {
		return nil
	}
	ln, https, err := p.adminListener()
	if err != nil {
		return err
	}
	n := p.node
	if p.meter != nil {
		h := host{node: n, dir: p.o.Node.DataDir, http: p.adminPort.cert, https: https, proxy: p.proxyPort.cert}
		h.logDropped = p.o.LogDropped
		if p.metrics, err = metricsHandler(h, p.meter); err != nil {
			return err
		}
	}
	o := admin.ServerOptions{
		Listener: ln, Token: p.o.AdminToken, Insecure: p.o.Node.Insecure, Sealer: n,
		Backend: n.Admin(), Overview: n.Overview, Metrics: p.metrics, Root: console.Handler(),
	}
	o.Backend.Execs = p.router
	o.WorkerCommand = p.workerCommand
	if p.o.Node.Inspect != nil {
		o.Debugger = n
	}
	if err := p.addAdminServer("admin", o); err != nil || p.o.MetricsAddr == "" {
		return err
	}
	return p.addAdminServer("metrics", admin.ServerOptions{
		Addr: p.o.MetricsAddr, MetricsOnly: true, Backend: o.Backend, Metrics: p.metrics,
	})
}

// workerCommand implements admin.ServerOptions.WorkerCommand.
func (p *Process) workerCommand(bot string) []string {
	if w := p.o.Worker; w != nil && w.Settings.Bot == bot && w.Settings.AcceptsDeploys {
		return w.Command
	}
	return nil
}

func (p *Process) addAdminServer(name string, o admin.ServerOptions) error {
	o.Logger = p.node.Logger().Named(name)
	s, err := admin.NewServer(o)
	if err != nil {
		return err
	}
	p.cleanups.Add(name+" server", func() error {
		ctx, cancel := context.WithTimeout(context.Background(), adminTimeout)
		defer cancel()
		return s.Stop(ctx)
	})
	p.adminServers = append(p.adminServers, s)
	return nil
}

// adminListener returns the admin API's listener. If the listener is on the network and has no certificate of its own,
// it uses the node's cluster certificate. Plain HTTP on the network requires --insecure.
func (p *Process) adminListener() (ln net.Listener, https bool, err error) {
	ln = p.adminPort.listener
	host, _, _ := net.SplitHostPort(p.o.Admin.Addr) // it is bound, or empty
	keys := p.node.Keys()
	switch {
	case p.adminPort.cert != nil:
		return ln, true, nil
	case host == "" || admin.Loopback(host):
		return ln, false, nil
	case keys.Enabled():
		own := func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return keys.Certificate() }
		return certfile.Listen(ln, own), true, nil
	case p.o.Node.Insecure:
		return ln, false, nil
	}
	return nil, false, errs.WithHint(fmt.Errorf("%w: --http-addr %s", errs.ErrPlainBind, p.o.Admin.Addr),
		"either enable TLS between the nodes, or set --http-tls-cert and --http-tls-key, or listen on 127.0.0.1. "+
			"To send tokens unencrypted instead, pass --insecure")
}
