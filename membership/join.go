package membership

import (
	"errors"
	"fmt"
	"net"
)

// The reasons to refuse a join. They don't change between versions. Decision.Hint says what to do about each.
var (
	// ErrJoinSelf refuses a node that joins itself.
	ErrJoinSelf = errors.New("a node can't join itself")
	// ErrIDInUse refuses a node whose id another live node has.
	ErrIDInUse = errors.New("the node id is already in use")
	// ErrJoinerElsewhere refuses a node that belongs to another cluster.
	ErrJoinerElsewhere = errors.New("the joining node belongs to another cluster")
	// ErrCrossedJoin refuses while the asked node is itself joining.
	ErrCrossedJoin = errors.New("the target node is itself still joining a cluster")
	// ErrJoinNoLeader refuses temporarily: only a leader can admit a node.
	ErrJoinNoLeader = errors.New("the cluster has no leader at the moment")
)

// JoinState is all that the answer to a request to join depends on.
type JoinState struct {
	// The asked node.
	SelfID, SelfAddr string
	ClusterID        string // "" while it belongs to none
	Joining          string // the address through which it is itself joining a cluster, or ""
	Leads            bool   // it is the established leader
	LeaderAddr       string // the leader's address, "" while unknown

	// The joining node.
	JoinerID, JoinerAddr string
	JoinerIncarnation    uint64
	JoinerClusterID      string // "" unless it was admitted before

	// The twin is the live member that has the joiner's id. Twin is false if the asked node knows none.
	Twin            bool
	TwinAddr        string
	TwinIncarnation uint64
}

// twinIsAnotherNode reports whether the joiner's id is in use by a live process that is neither the joiner itself nor
// the joiner's own earlier start.
func (s JoinState) twinIsAnotherNode() bool {
	if !s.Twin || s.TwinIncarnation == s.JoinerIncarnation {
		return false
	}
	return s.TwinIncarnation > s.JoinerIncarnation || !SameAddr(s.TwinAddr, s.JoinerAddr)
}

// Action is what to do about a request to join.
type Action int

// The actions.
const (
	Refuse             Action = iota // see Reason and Hint
	AdmitSelfAsLeader                // add the joiner
	BootstrapThenAdmit               // found a cluster, then add the joiner
	ForwardToLeader                  // pass the request on to Addr
)

// Decision is the answer to a request to join.
type Decision struct {
	Action    Action
	Addr      string // for ForwardToLeader: the leader's address
	Reason    error  // for Refuse: one of the sentinels
	Hint      string // for Refuse: what to do
	Retryable bool   // for Refuse: the same request may succeed later
}

// DecideJoinRequest decides on a request to join. It is pure; the caller must carry out each decision before making the
// next.
func DecideJoinRequest(s JoinState) Decision {
	switch {
	case s.JoinerID == s.SelfID && SameAddr(s.JoinerAddr, s.SelfAddr):
		return refuse(ErrJoinSelf, "pass the address of another node: `botnode join PEER`")
	case s.JoinerID == s.SelfID:
		return refuse(ErrIDInUse, fmt.Sprintf(
			"the id %s belongs to the node at %s: start the joining node with another --id and an empty --data-dir",
			s.SelfID, s.SelfAddr))
	case s.twinIsAnotherNode():
		return refuse(ErrIDInUse, fmt.Sprintf(
			"a node with the id %s is already running at %s: "+
				"start the joining node with another --id and an empty --data-dir",
			s.JoinerID, s.TwinAddr))
	case s.JoinerClusterID != "" && s.JoinerClusterID != s.ClusterID:
		return refuseElsewhere(s)
	case s.ClusterID == "" && s.Joining != "":
		d := refuse(ErrCrossedJoin, fmt.Sprintf(
			"node %s is still joining through the node at %s: wait until it has finished, or run `botnode join %s`",
			s.SelfID, s.Joining, s.Joining))
		d.Retryable = true
		return d
	case s.ClusterID == "":
		return Decision{Action: BootstrapThenAdmit}
	case s.Leads:
		return Decision{Action: AdmitSelfAsLeader}
	case s.LeaderAddr != "" && !SameAddr(s.LeaderAddr, s.SelfAddr):
		return Decision{Action: ForwardToLeader, Addr: s.LeaderAddr}
	}
	d := refuse(ErrJoinNoLeader, "try again in a moment; `botnode status` shows which nodes are missing")
	d.Retryable = true
	return d
}

func refuseElsewhere(s JoinState) Decision {
	if s.ClusterID == "" {
		return refuse(ErrJoinerElsewhere, fmt.Sprintf(
			"%s is not in a cluster yet. To add it to this node's cluster, run `botnode join %s` on that node",
			s.SelfID, s.JoinerAddr))
	}
	return refuse(ErrJoinerElsewhere, fmt.Sprintf("%s belongs to cluster %s, not to this cluster (%s): "+
		"run `botnode leave` on it first, then start it with an empty --data-dir",
		s.JoinerID, s.JoinerClusterID, s.ClusterID))
}

func refuse(reason error, hint string) Decision {
	return Decision{Action: Refuse, Reason: reason, Hint: hint}
}

// CheckJoinTarget rejects a malformed peer address, or the node's own, before anything is sent or marked.
func CheckJoinTarget(selfAddr, peer string) error {
	if err := checkHostPort(peer); err != nil {
		return err
	}
	if SameAddr(selfAddr, peer) {
		return fmt.Errorf("%s is this node's own address: %w", peer, ErrJoinSelf)
	}
	return nil
}

// SameAddr reports whether two host:port addresses certainly mean the same socket. It doesn't use the DNS, so it may
// miss an alias; the handshake detects those.
func SameAddr(a, b string) bool {
	hostA, portA, errA := net.SplitHostPort(a)
	hostB, portB, errB := net.SplitHostPort(b)
	if errA != nil || errB != nil || portA != portB {
		return false
	}
	return normalHost(hostA) == normalHost(hostB)
}

// normalHost returns the same text for different spellings of one address.
func normalHost(h string) string {
	if h == "localhost" {
		return "127.0.0.1"
	}
	if ip := net.ParseIP(h); ip != nil {
		return ip.String()
	}
	return h
}
