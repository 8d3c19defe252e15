package gateway

import (
	"context"
	"net"

	"github.com/botnode/botnode/internal/network/rawio"
)

// dialTCP opens a connection on the machine's network.
func dialTCP(ctx context.Context, network, addr string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, addr)
	return rawio.Wrap(c), err
}
