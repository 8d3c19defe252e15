package fsm

import (
	"maps"
	"slices"
)

// This file holds the commands that change Trust, the replicated record of the nodes' certificates and of the cluster's
// secret.

// noTLS refuses what needs certificates in a cluster that has none.
var noTLS = refused("TLS between nodes is not enabled in this cluster")

// InitCA records a new cluster's certificate authority, and the node that has founded the cluster.
//
// Guard: the cluster has no authority yet.
type InitCA struct {
	Node      string
	Authority Authority
	NotAfter  int64 // expiry of the founder's certificate, Unix seconds
}

func (c *InitCA) wire(x codec) {
	x.string(&c.Node)
	c.Authority.wire(x)
	x.int(&c.NotAfter)
}

func (c *InitCA) apply(s *State) Result {
	t := &s.trust
	switch {
	case t.Epoch != 0:
		return Result{Code: Old}
	case c.Node == "" || c.Authority.Epoch == 0 || len(c.Authority.Cert) == 0:
		return refused("initializing cluster TLS requires a node id and a CA certificate")
	}
	t.Epoch = c.Authority.Epoch
	t.Authorities = []Authority{c.Authority}
	t.Enrolments = 1
	t.members[c.Node] = Member{Enrolment: 1, Holds: t.Epoch, Cert: t.Epoch, NotAfter: c.NotAfter}
	t.changed()
	return Result{}
}

// PutJoinToken adds a join token, and forgets the tokens that have expired.
//
// Guard: Rev is Trust.Rev, so that a late repeat can't bring back a revoked token.
type PutJoinToken struct {
	Rev   uint64
	Token JoinToken
	Now   int64 // by the proposer's clock, Unix milliseconds
}

func (c *PutJoinToken) wire(x codec) {
	x.uint(&c.Rev)
	c.Token.wire(x)
	x.int(&c.Now)
}

func (c *PutJoinToken) apply(s *State) Result {
	t := &s.trust
	had, known := t.tokens[c.Token.ID]
	switch {
	case t.Epoch == 0:
		return noTLS
	case known && had.Hash == c.Token.Hash:
		return Result{Code: Old}
	case c.Rev != t.Rev || known:
		return Result{
			Code: Conflict, Version: t.Rev, Msg: "certificates or join tokens were modified concurrently; try again",
		}
	case c.Token.ID == "":
		return refused("join token id is required")
	}
	maps.DeleteFunc(t.tokens, func(_ string, k JoinToken) bool { return k.Expires <= c.Now })
	if len(t.tokens) >= MaxJoinTokens {
		return refused("limit of 100 unexpired join tokens reached; revoke some")
	}
	c.Token.Used = 0
	t.tokens[c.Token.ID] = c.Token
	t.changed()
	return Result{}
}

// DropJoinToken revokes a join token. Nodes that were admitted with it stay.
type DropJoinToken struct{ ID string }

func (c *DropJoinToken) wire(x codec) { x.string(&c.ID) }

func (c *DropJoinToken) apply(s *State) Result {
	t := &s.trust
	if _, ok := t.tokens[c.ID]; !ok {
		return Result{Code: Old, Msg: "join token not found"}
	}
	delete(t.tokens, c.ID)
	t.changed()
	return Result{}
}

// Enrol admits a node, which makes the node's certificate valid. The node that has signed the certificate proposes the
// command, and hands out the certificate once the command has taken effect.
//
// Guard: the join token is known and hasn't expired by the signer's clock; no process with the node's id is up; the
// authority is in force; and the enrolment is the next one. Certificates of an earlier node with that id are revoked.
type Enrol struct {
	Token     string // the id of the join token
	Node      string
	Enrolment uint64 // as the certificate says
	Holds     uint64 // the newest epoch whose secret goes with the certificate
	Cert      uint64 // the epoch of its authority
	NotAfter  int64  // Unix seconds
	Now       int64  // by the signer's clock, Unix milliseconds
}

func (c *Enrol) wire(x codec) {
	x.string(&c.Token)
	x.string(&c.Node)
	x.uint(&c.Enrolment)
	x.uint(&c.Holds)
	x.uint(&c.Cert)
	x.int(&c.NotAfter)
	x.int(&c.Now)
}

func (c *Enrol) apply(s *State) Result {
	t := &s.trust
	token, known := t.tokens[c.Token]
	had, member := t.members[c.Node]
	switch {
	case t.Epoch == 0:
		return noTLS
	case member && had.Enrolment == c.Enrolment:
		return Result{Code: Old}
	case !known || token.Expires <= c.Now:
		return refused("the join token has expired or was revoked")
	case s.nodes[c.Node] != nil && s.nodes[c.Node].Up:
		return refused("a node with that id is already running")
	case c.Node == "":
		return refused("node id is required")
	case c.Enrolment != t.Enrolments+1 || c.Cert != t.Epoch:
		return Result{
			Code: Conflict, Version: t.Rev, Msg: "certificates or join tokens were modified concurrently; try again",
		}
	case !member && len(t.members) >= maxMembers:
		return refused("too many nodes have certificates; remove nodes that no longer exist")
	}
	t.Enrolments = c.Enrolment
	t.members[c.Node] = Member{Enrolment: c.Enrolment, Holds: c.Holds, Cert: c.Cert, NotAfter: c.NotAfter}
	token.Used++
	t.tokens[c.Token] = token
	t.changed()
	return Result{}
}

// ReportKeys reports what a node has on its disk: the secrets and authorities up to an epoch, and a certificate.
//
// Guard: the node is a member with this enrolment. The recorded epochs never fall.
type ReportKeys struct {
	Node      string
	Enrolment uint64
	Holds     uint64
	Cert      uint64
	NotAfter  int64 // Unix seconds
}

func (c *ReportKeys) wire(x codec) {
	x.string(&c.Node)
	x.uint(&c.Enrolment)
	x.uint(&c.Holds)
	x.uint(&c.Cert)
	x.int(&c.NotAfter)
}

func (c *ReportKeys) apply(s *State) Result {
	t := &s.trust
	m, ok := t.members[c.Node]
	newest := max(t.Epoch, t.Next)
	next := Member{
		Enrolment: m.Enrolment, Holds: max(m.Holds, c.Holds), Cert: max(m.Cert, c.Cert),
		NotAfter: max(m.NotAfter, c.NotAfter),
	}
	switch {
	case !ok || m.Enrolment != c.Enrolment:
		return refused("the node's certificate is unknown or revoked")
	case c.Holds > newest || c.Cert > newest:
		return refused("the node reported a version of the cluster's encryption keys that doesn't exist yet")
	case next == m:
		return Result{Code: Old}
	}
	t.members[c.Node] = next
	t.changed()
	return Result{}
}

// Rotate begins the replacement of the cluster's secret and of its authority.
//
// Guard: Rev is Trust.Rev, and no rotation is in progress.
type Rotate struct {
	Rev       uint64
	Authority Authority
	Secret    SealedSecret
}

func (c *Rotate) wire(x codec) {
	x.uint(&c.Rev)
	c.Authority.wire(x)
	c.Secret.wire(x)
}

func (c *Rotate) apply(s *State) Result {
	t := &s.trust
	switch {
	case t.Epoch == 0:
		return noTLS
	case t.Next != 0 && t.Next == c.Authority.Epoch && string(t.Secret.Box) == string(c.Secret.Box):
		return Result{Code: Old}
	case c.Rev != t.Rev:
		return Result{
			Code: Conflict, Version: t.Rev, Msg: "certificates or join tokens were modified concurrently; try again",
		}
	case t.Next != 0:
		return refused("a key rotation is already in progress; see `botnode tls status`")
	case c.Authority.Epoch != t.Epoch+1 || c.Secret.Epoch != t.Epoch+1 || c.Secret.Under != t.Epoch:
		return refused("invalid key rotation: the new key version must be the current version plus 1")
	}
	t.Next = c.Authority.Epoch
	t.Secret = c.Secret
	t.Authorities = append(slices.Clip(t.Authorities), c.Authority)
	t.changed()
	return Result{}
}

// AuthoritiesIn returns the authorities that the commands of a log entry propose, whether or not those would apply.
func AuthoritiesIn(entry []byte) (all []Authority) {
	commands, _ := SplitBatch(entry) // what can't be read has none
	for _, encoded := range commands {
		_, command, err := Decode(encoded)
		if err != nil {
			continue
		}
		switch command := command.(type) {
		case *InitCA:
			all = append(all, command.Authority)
		case *Rotate:
			all = append(all, command.Authority)
		}
	}
	return all
}
