package node

import (
	"net"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/transport"
)

// The methods that nodes call on each other. Numbers never change.
const (
	methodPropose  transport.Method = 1
	methodElection transport.Method = 2
	methodShard    transport.Method = 3
	methodCluster  transport.Method = 4
	methodLimits   transport.Method = 6  // a length-prefixed bot name, then a message of package rest
	methodExecs    transport.Method = 8  // a message of package worker/execs
	methodWorkers  transport.Method = 9  // a piece of the messages between a worker's processes; see worker/controller
	methodForward  transport.Method = 10 // a request that the leader passes on to another node; see package peers
)

// forwardable are the methods that one follower calls on another. The limiters' methods aren't among them, since their
// handlers have to know the caller.
var forwardable = []transport.Method{methodShard, methodCluster, methodExecs, methodWorkers}

// peerOf returns the id of the node that opened a transport connection.
func peerOf(c net.Conn) string {
	if c, ok := c.(*transport.Conn); ok {
		return c.Peer().ID
	}
	return ""
}

// encodeResults encodes the state machine's results for a log entry.
func encodeResults(res any) []byte {
	rs, _ := res.([]fsm.Result)
	return fsm.EncodeResults(rs)
}
