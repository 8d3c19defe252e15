package cli

import (
	"fmt"
	"net"

	"github.com/spf13/pflag"
	"go.uber.org/zap"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/internal/certfile"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/proxy"
	"github.com/botnode/botnode/proxy/api"
)

// proxyConfig is what the flags say of the proxy.
type proxyConfig struct {
	addr      string // "" for no proxy
	publicURL string
	cert, key string
}

// proxyOptions reads the proxy's flags. It returns only usage errors.
func proxyOptions(fs *pflag.FlagSet) (c proxyConfig, err error) {
	c = proxyConfig{
		addr: text(fs, "proxy-addr"), publicURL: text(fs, "proxy-public-url"),
		cert: text(fs, "proxy-tls-cert"), key: text(fs, "proxy-tls-key"),
	}
	if c.addr == "" {
		for _, name := range []string{"proxy-public-url", "proxy-tls-cert", "proxy-tls-key"} {
			if text(fs, name) != "" {
				return c, usagef("--%s needs --proxy-addr", name)
			}
		}
		return c, nil
	}
	if err := checkAddr("--proxy-addr", c.addr, false); err != nil {
		return c, err
	}
	if (c.cert == "") != (c.key == "") {
		return c, usagef("--proxy-tls-cert and --proxy-tls-key go together")
	}
	if c.publicURL, err = proxy.PublicURL(c.publicURL); err != nil {
		return c, usagef("--proxy-public-url: %w", err)
	}
	host, _, _ := net.SplitHostPort(c.addr) // checkAddr has split it
	if c.cert == "" && !truth(fs, "insecure") && host != "" && !admin.Loopback(host) {
		return c, &usageError{admin.WithHint(fmt.Errorf("%w: --proxy-addr %s", proxy.ErrInsecureBind, c.addr),
			"give --proxy-tls-cert and --proxy-tls-key, listen on 127.0.0.1, or accept with --insecure that keys and messages are read on the way")}
	}
	return c, nil
}

// proxyServer is the node's proxy. A nil one stands for none.
type proxyServer struct {
	o      proxy.Options
	cert   *certfile.Certificate // nil without TLS
	server *proxy.Server
}

// openProxy binds the proxy's address, so that the node doesn't start if that fails. Nothing is
// served yet. It returns nil without --proxy-addr.
func openProxy(c *startConfig, m api.Metrics, log *zap.Logger) (*proxyServer, error) {
	p := c.proxy
	if p.addr == "" {
		return nil, nil //nolint:nilnil // no proxy is wanted
	}
	o := proxy.Options{PublicURL: p.publicURL, Metrics: m, Logger: log.Named("proxy")}
	var cert *certfile.Certificate
	if p.cert != "" {
		var err error
		if cert, err = certfile.Load(p.cert, p.key, o.Logger); err != nil {
			return nil, fmt.Errorf("--proxy-tls-cert: %w", err)
		}
		o.TLS = true
	}
	ln, err := admin.Listen("--proxy-addr", p.addr, true) // proxyOptions has already rejected an insecure address
	if err != nil {
		return nil, err
	}
	if o.Listener = ln; cert != nil {
		o.Listener = cert.Listen(ln)
	}
	return &proxyServer{o: o, cert: cert}, nil
}

// start serves clients, once the node has started.
func (p *proxyServer) start(n *node.Node) (err error) {
	if p == nil {
		return nil
	}
	p.o.Backend = n
	if p.server, err = proxy.New(p.o); err == nil {
		n.ServesProxy(p.addr(), p.server.Clients)
	}
	return err
}

// addr returns the address that is listened on, "" for none.
func (p *proxyServer) addr() string {
	if p == nil {
		return ""
	}
	return p.o.Listener.Addr().String()
}

// close stops the proxy, which sends its clients to other nodes.
func (p *proxyServer) close() error {
	switch {
	case p == nil:
		return nil
	case p.server == nil:
		return p.o.Listener.Close()
	}
	return p.server.Close()
}
