package start

import (
	"fmt"
	"net"

	"github.com/spf13/pflag"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/proxy"
)

// proxyConfig holds the values of the --proxy-* flags.
type proxyConfig struct {
	addr      string // "" for no proxy
	publicURL string
	cert, key string
}

// proxyOptions reads the proxy's flags. It returns only usage errors.
func proxyOptions(fs *pflag.FlagSet) (c proxyConfig, err error) {
	c = proxyConfig{
		addr: input.Text(fs, "proxy-addr"), publicURL: input.Text(fs, "proxy-public-url"),
		cert: input.Text(fs, "proxy-tls-cert"), key: input.Text(fs, "proxy-tls-key"),
	}
	if c.addr == "" {
		for _, name := range []string{"proxy-public-url", "proxy-tls-cert", "proxy-tls-key"} {
			if input.Text(fs, name) != "" {
				return c, terminal.Usagef("--%s needs --proxy-addr", name)
			}
		}
		return c, nil
	}
	if err := checkAddr("--proxy-addr", c.addr, false); err != nil {
		return c, err
	}
	if (c.cert == "") != (c.key == "") {
		return c, terminal.Usagef("--proxy-tls-cert and --proxy-tls-key must be set together")
	}
	if c.publicURL, err = proxy.PublicURL(c.publicURL); err != nil {
		return c, terminal.Usagef("--proxy-public-url: %w", err)
	}
	host, _, _ := net.SplitHostPort(c.addr) // checkAddr has split it
	if c.cert == "" && !input.BoolFlag(fs, "insecure") && host != "" && !admin.Loopback(host) {
		return c, &terminal.UsageError{Err: errs.WithHint(
			fmt.Errorf("%w: --proxy-addr %s", proxy.ErrInsecureBind, c.addr),
			"set --proxy-tls-cert and --proxy-tls-key, listen on 127.0.0.1, or pass --insecure to send keys and "+
				"messages unencrypted")}
	}
	return c, nil
}
