package process

import (
	"errors"
	"fmt"
	"net"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/internal/network/certfile"
)

// Endpoint is where a server listens. The zero value switches the server off.
type Endpoint struct {
	// Addr is the host:port to bind.
	Addr string
	// Listener is a loopback listener that is used instead of Addr. The process closes it.
	Listener net.Listener
	// CertFile and KeyFile enable TLS.
	CertFile, KeyFile string
}

// port is an Endpoint that is bound.
type port struct {
	listener net.Listener          // nil if the server is off
	cert     *certfile.Certificate // nil without Endpoint.CertFile
}

func (p port) addr() string {
	if p.listener == nil {
		return ""
	}
	return p.listener.Addr().String()
}

// openPorts binds the addresses of the admin API and the proxy. They are bound before the node is created, because the
// node announces them to its peers.
func (p *Process) openPorts() (err error) {
	mayExpose := p.o.AdminToken != "" || p.o.Node.Insecure
	if p.adminPort, err = p.listen("admin", "--http", p.o.Admin, mayExpose); err != nil {
		return err
	}
	p.proxyPort, err = p.listen("proxy", "--proxy", p.o.Proxy, true)
	return err
}

// listen binds a server's endpoint. Errors name the server's flags, which begin with flagPrefix.
func (p *Process) listen(server, flagPrefix string, e Endpoint, mayExpose bool) (_ port, err error) {
	ln := e.Listener
	if ln == nil {
		if e.Addr == "" {
			return port{}, nil
		}
		if ln, err = admin.Listen(flagPrefix+"-addr", e.Addr, mayExpose); err != nil {
			return port{}, err
		}
	}
	p.addListener(server, ln)
	if e.CertFile == "" {
		return port{listener: ln}, nil
	}
	cert, err := certfile.Load(e.CertFile, e.KeyFile, p.o.Node.LoggerWithID().Named(server))
	if err != nil {
		return port{}, fmt.Errorf("%s-tls-cert: %w", flagPrefix, err)
	}
	return port{listener: cert.Listen(ln), cert: cert}, nil
}

// addListener registers the cleanup of a listener, in case no server comes to own it.
func (p *Process) addListener(server string, ln net.Listener) {
	p.cleanups.Add(server+" listener", func() error {
		if err := ln.Close(); !errors.Is(err, net.ErrClosed) {
			return err
		}
		return nil
	})
}
