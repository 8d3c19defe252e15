package tunnel

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"

	"github.com/botnode/botnode/internal/hosts/ssh"
)

// This file waits for hosts that limit logins, but only if there is no other host to turn to.

// connectPatiently is connect, and tries once more if it has failed for a limit at each host.
func (t *Tunnel) connectPatiently(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := t.connect(ctx, network, address)
	failed, _ := errors.AsType[failures](err)
	var limit *ssh.LimitError
	for _, each := range failed {
		if !errors.As(each, &limit) {
			return nil, err
		}
	}
	if limit == nil || limit.Wait(ctx) != nil {
		return conn, err
	}
	return t.connect(ctx, network, address)
}

// AwaitLogin connects now if that may mean a wait for a limit, which would use up the time of a request. The first
// request gets the connection, or reports why there is none.
func (t *Tunnel) AwaitLogin(ctx context.Context) {
	if slices.ContainsFunc(t.order(), func(n Node) bool { return !ssh.MayLimit(n.Host) }) {
		return
	}
	req, _ := http.NewRequestWithContext(ctx, http.MethodGet, URL+"/readyz", nil) // the URL is a constant
	if res, err := t.transport.RoundTrip(req); err == nil {
		_, _ = io.Copy(io.Discard, io.LimitReader(res.Body, maxProbeAnswer))
		_ = res.Body.Close()
	}
}
