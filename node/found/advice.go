package found

import (
	"net"

	"github.com/botnode/botnode/node/keys"
	"github.com/botnode/botnode/transport"
)

// Advice tells operators how to bring a node without a cluster into one.
type Advice struct {
	Keys     *keys.Keys
	HTTPAddr string
}

// Any returns the advice for joining any cluster. Beyond loopback the admin API needs TLS, and the node
// has no certificate for it until it has joined.
func (a Advice) Any() string {
	host, _, err := net.SplitHostPort(a.HTTPAddr)
	if err == nil && a.Keys.Lacking() && !transport.IsLoopback(host) {
		return "start it with --join PEER_HOST:PORT --join-token-file FILE"
	}
	return "botnode join --http http://" + a.HTTPAddr + " PEER_HOST:PORT"
}

// At returns the advice for joining the cluster of the node at peer.
func (a Advice) At(peer string) string {
	if a.Keys.Lacking() {
		return "`botnode join-token create` there, and put the token into the file that --join-token-file names here: then this node joins by itself"
	}
	return "botnode join --http http://" + a.HTTPAddr + " " + peer
}
