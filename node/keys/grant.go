package keys

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/transport"
	"github.com/botnode/botnode/trust"
)

// HandleStranger serves a Request for a certificate, from a machine that has none yet.
func (k *Keys) HandleStranger(ctx context.Context, from transport.Peer, host string, b []byte) []byte {
	say := func(a answer) []byte {
		out, _ := json.Marshal(a) // plain fields
		return out
	}
	if !k.wrong.Allow(host, time.Now()) {
		return say(answer{
			Refused: "too many invalid join tokens from this address", Hint: "retry in a minute", Retryable: true,
		})
	}
	var req Request
	if err := json.Unmarshal(b, &req); err != nil {
		k.wrong.Fail(host, time.Now())
		return say(answer{Refused: "can't decode the request; the nodes may be running different versions"})
	}
	grant, err := k.Grant(ctx, req, from.Addr)
	switch {
	case errors.Is(err, errInvalidToken):
		k.wrong.Fail(host, time.Now())
		k.o.Log.Warn("refused a joining node: its join token is invalid or has expired",
			zap.String("code", "join_token_refused"), zap.String("joiner", req.ID),
			zap.String("host", host), zap.String("token", clip(req.Token)))
		return say(answer{Refused: err.Error(), Hint: "create a new token with `botnode join-token create`"})
	case err != nil:
		return say(answer{Refused: err.Error(), Hint: errs.Hint(err), Retryable: !errors.Is(err, errs.ErrRefused)})
	}
	k.o.Log.Info("issued a certificate to a joining node", zap.String("joiner", req.ID), zap.String("host", host),
		zap.String("addr", from.Addr), zap.String("token", req.Token))
	return say(answer{Grant: &grant})
}

// clip shortens untrusted input for the log.
func clip(s string) string { return s[:min(len(s), 32)] }

var errInvalidToken = errors.New("the join token is invalid or has expired")

// Grant issues a certificate to the machine at addr if its join token is valid.
func (k *Keys) Grant(ctx context.Context, req Request, addr string) (trust.Grant, error) {
	if !membership.ValidID(req.ID) {
		return trust.Grant{}, fmt.Errorf("%w: %w", errs.ErrRefused, membership.ErrBadID)
	}
	if !k.state.Member() {
		return trust.Grant{}, errs.ErrNotInCluster
	}
	before := k.enrolmentOf(req.ID)
	if !k.validToken(req) {
		if err := k.state.Sync(ctx); err != nil { // the token may be newer than the applied state
			return trust.Grant{}, err
		}
		if !k.validToken(req) {
			return trust.Grant{}, errInvalidToken
		}
	}
	// Check before the enrolment revokes the certificates of a node that is down: a machine that would
	// be refused afterwards must not lock that node out.
	if err := k.node.FreeID(ctx, req.ID, addr, req.Cluster); err != nil {
		return trust.Grant{}, err
	}
	for {
		g, cmd, err := k.makeGrant(req)
		if err != nil {
			return g, err
		}
		// The command fails if any enrolment commits after makeGrant. So no enrolment can get in between this check and
		// the commit.
		if k.enrolmentOf(req.ID) != before {
			return trust.Grant{}, errOvertaken
		}
		res, err := k.state.Propose(ctx, cmd)
		switch {
		case err != nil:
			return g, fmt.Errorf("%w: %w", errs.ErrNoQuorum, err)
		case res.Code == fsm.OK:
			return g, nil
		// Old may mean that another machine with this id has got this enrolment number. Two machines must not share a
		// number, so retry as for a conflict.
		case res.Code != fsm.Conflict && res.Code != fsm.Old:
			return g, fmt.Errorf("%w: %s", errs.ErrRefused, res.Msg)
		}
		if err := k.state.Sync(ctx); err != nil {
			return g, err
		}
	}
}

// errOvertaken ends a request that has waited while another request for the same node id was granted. The sender may
// have been restarted meanwhile, and a further certificate would revoke the one with which it is joining. A sender that
// still waits asks again.
var errOvertaken = errors.New("another request for this node id was granted meanwhile")

// enrolmentOf returns the number of the enrolment that a node's certificate must have, or 0.
func (k *Keys) enrolmentOf(id string) (number uint64) {
	k.state.View(func(s *fsm.State) {
		member, _ := s.Trust().Member(id)
		number = member.Enrolment
	})
	return number
}

func (k *Keys) validToken(req Request) bool {
	var t fsm.JoinToken
	known := false
	k.state.View(func(s *fsm.State) { t, known = s.Trust().JoinToken(req.Token) })
	return trust.MatchesHash(req.Secret, t.Hash) && known && time.Now().UnixMilli() < t.Expires
}

// makeGrant signs a certificate, and returns the command that must commit before it is handed out.
func (k *Keys) makeGrant(req Request) (trust.Grant, *fsm.Enrol, error) {
	var t trustView
	var enrolment uint64
	k.state.View(func(s *fsm.State) {
		t = viewTrust(s.Trust(), k.o.ID)
		enrolment = s.Trust().Enrolments + 1
	})
	a, err := k.authority(t.authority)
	if err != nil {
		return trust.Grant{}, nil, err
	}
	now := k.o.Now()
	cert, err := a.Sign(req.CSR, trust.Holder{ClusterID: k.o.ClusterID(), ID: req.ID, Enrolment: enrolment}, now)
	if err != nil {
		return trust.Grant{}, nil, fmt.Errorf("%w: %w", errs.ErrRefused, err)
	}
	secrets, inUse := k.Secrets()
	return trust.Grant{ClusterID: k.o.ClusterID(), Cert: cert, Roots: t.roots, Secrets: secrets, InUse: inUse},
		&fsm.Enrol{
			Token: req.Token, Node: req.ID, Enrolment: enrolment,
			Holds: min(secrets[len(secrets)-1].Epoch, max(t.epoch, t.next)),
			Cert:  t.authority.Epoch, NotAfter: now.Add(trust.CertificateLife).Unix(), Now: now.UnixMilli(),
		}, nil
}
