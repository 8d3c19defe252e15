package cli

import (
	"fmt"
	"net"

	"github.com/spf13/pflag"
	"go.uber.org/zap"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/internal/certfile"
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

// openProxy binds the proxy's address, so that the node doesn't start if that fails. Nothing is served yet. The
// listener is nil without --proxy-addr, and the certificate without TLS.
func openProxy(p proxyConfig, m api.Metrics, log *zap.Logger) (o proxy.Options, cert *certfile.Certificate, err error) {
	o = proxy.Options{PublicURL: p.publicURL, TLS: p.cert != "", Metrics: m, Logger: log.Named("proxy")}
	if p.addr == "" {
		return o, nil, nil
	}
	if o.TLS {
		if cert, err = certfile.Load(p.cert, p.key, o.Logger); err != nil {
			return o, nil, fmt.Errorf("--proxy-tls-cert: %w", err)
		}
	}
	// proxyOptions has already rejected an insecure address.
	if o.Listener, err = admin.Listen("--proxy-addr", p.addr, true); err == nil && o.TLS {
		o.Listener = cert.Listen(o.Listener)
	}
	return o, cert, err
}
