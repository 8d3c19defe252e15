package cluster

import (
	"net"

	"github.com/botnode/botnode/transport"
)

// joinHint returns the advice for joining any cluster. `botnode join` works through the admin API. On an address other
// than loopback that API needs TLS, and the node has no certificate until it has joined. Such a node is advised to use
// --join.
func (o *Options) joinHint() string {
	host, _, err := net.SplitHostPort(o.HTTPAddr)
	if err == nil && o.Keys.Lacking() && !transport.IsLoopback(host) {
		return "start this node with --join PEER_HOST:PORT --join-token-file FILE"
	}
	return "botnode join --http http://" + o.HTTPAddr + " PEER_HOST:PORT"
}

// joinHintAt returns the advice for joining the cluster of the node at peer.
func (o *Options) joinHintAt(peer string) string {
	if o.Keys.Lacking() {
		return "run `botnode join-token create` in the existing cluster, " +
			"and save the token in this node's --join-token-file; this node then joins automatically"
	}
	return "botnode join --http http://" + o.HTTPAddr + " " + peer
}
