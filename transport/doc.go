// Package transport (not public API) carries everything that nodes of one cluster say to each other over a single port
// number: a TCP listener whose connections begin with a header (raft streams, gossip streams, rpc), and a UDP socket
// for gossip.
//
// The header is a handshake: magic, protocol version, kind, cluster id and the identity (id and incarnation) of both
// ends. The handshake refuses a node of another cluster, a node of another protocol version, and a second process with
// an id that is already in use. Both ends get an error that gives the reason.
//
// The package also watches peers. A node's listener lives exactly as long as its process, so a broken link whose redial
// is refused proves that the peer's process is gone; see LinkEvent. For the same reason, Close looks like a death to
// every peer: call it last.
//
// The package refuses to listen beyond loopback without TLS, unless it is told to. It does not retry calls, because
// only the caller knows whether a call may be repeated. It knows nothing of raft, of membership or of what the messages
// mean.
package transport
