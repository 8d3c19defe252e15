package remote

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/internal/hosts/instance"
	"github.com/botnode/botnode/internal/network/outbound"
	"github.com/botnode/botnode/internal/network/sockowner"
	"github.com/botnode/botnode/internal/operator/access"
	"github.com/botnode/botnode/internal/operator/errs"
)

// While a node is down, any account of its machine can listen on its port, and would be sent the admin token.

// mayReachOtherAccount reports whether a target is a port of this machine whose owner has to be checked. root may
// speak to anybody's node, as long as it has no token to lose.
func mayReachOtherAccount(to Target) bool {
	address, err := url.Parse("http://" + strings.TrimPrefix(to.URL, "http://"))
	isRootWithoutToken := to.Token == "" && os.Geteuid() == 0
	return err == nil && admin.Loopback(address.Hostname()) && !isRootWithoutToken
}

// clientForAccount returns an HTTP client that sends nothing to a port unless that belongs to the user, to root, to
// the account of botnode's service, or to the named account.
func clientForAccount(named string, hasToken bool) *http.Client {
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		err = sockowner.CheckListener(c)
		other, isOther := errors.AsType[*sockowner.OtherError](err)
		isTrusted := isOther && (other.Account == named || instance.IsName(other.Account))
		if err == nil || isTrusted {
			return c, nil
		}
		_ = c.Close()
		if !isOther {
			return nil, err
		}
		hint := "if your node runs under that account, set BOTNODE_HTTP_ACCOUNT=" + other.Account
		if !hasToken {
			hint += "; " + access.HintOtherAccount
		}
		err = fmt.Errorf("%w at %s: the account %s listens there, so nothing was sent",
			errs.ErrUnreachable, addr, other.Account)
		return nil, errs.WithHint(err, hint)
	}
	return &http.Client{Transport: outbound.NewTransport(outbound.Defaults(dial))}
}
