package backup

import (
	"context"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/setup"
	"github.com/botnode/botnode/internal/hosts/tunnel"
	"github.com/botnode/botnode/internal/storage/backupfile"
)

// noteDownload tells the cluster of a backup that this computer has saved, unless this may be a node's own machine.
func noteDownload(ctx context.Context, a *remote.Caller, client *api.Client, h backupfile.Header) {
	if slices.ContainsFunc(a.Target.Hosts, func(n tunnel.Node) bool { return n.Host.IsLocalhost() }) {
		return
	}
	if len(a.Target.Hosts) > 0 || isOtherMachine(ctx, a.Target.URL) {
		setup.NoteDownload(ctx, client, h)
	}
}

// isOtherMachine reports whether the host in a value of --http is known to have none of this machine's addresses.
func isOtherMachine(ctx context.Context, address string) bool {
	u, err := url.Parse("//" + strings.TrimPrefix(strings.TrimPrefix(address, "http://"), "https://"))
	if err != nil {
		return false
	}
	theirs, err := net.DefaultResolver.LookupNetIP(ctx, "ip", u.Hostname())
	own, ownErr := net.InterfaceAddrs()
	return err == nil && ownErr == nil && !slices.ContainsFunc(theirs, func(ip netip.Addr) bool {
		ip = ip.Unmap()
		isIt := func(a net.Addr) bool { return strings.HasPrefix(a.String(), ip.String()+"/") }
		return ip.IsLoopback() || ip.IsUnspecified() || slices.ContainsFunc(own, isIt)
	})
}
