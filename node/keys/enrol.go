package keys

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/transport"
	"github.com/botnode/botnode/trust"
)

// Request asks for a certificate, with a join token.
type Request struct {
	Token  string `json:"token"`
	Secret string `json:"secret"`
	ID     string `json:"id"`
	// Cluster is set if the machine is already a member and its certificate has expired.
	Cluster string `json:"cluster,omitempty"`
	CSR     []byte `json:"csr"`
}

// answer is the reply to a Request: a grant or a refusal.
type answer struct {
	Grant     *trust.Grant `json:"grant,omitempty"`
	Refused   string       `json:"refused,omitempty"`
	Hint      string       `json:"hint,omitempty"`
	Retryable bool         `json:"retryable,omitempty"`
}

// Enrol gets this node a certificate and the cluster's secret from the node at
// peer, unless it has them.
func (k *Keys) Enrol(ctx context.Context, peer, token string) error {
	if !k.Enabled() {
		if token != "" {
			err := fmt.Errorf("%w: a join token requires cluster TLS, which is off on this node", errs.ErrRefused)
			return errs.WithHint(err,
				"start the node with --cluster-tls, or on a non-loopback address without --insecure")
		}
		return nil
	}
	if k.Ready() && time.Now().Before(k.NotAfter()) {
		return nil
	}
	return k.EnrolAnew(ctx, peer, token)
}

// EnrolAnew gets this node a new certificate, even if it has one.
func (k *Keys) EnrolAnew(ctx context.Context, peer, token string) error {
	if token == "" {
		return errs.WithHint(fmt.Errorf("%w: a join token is required to join a cluster with TLS", errs.ErrRefused),
			"run `botnode join-token create` on a cluster member, and pass the token with --join-token-file")
	}
	t, err := trust.ParseJoinToken(token)
	if err != nil {
		return fmt.Errorf("%w: %w", errs.ErrBadRequest, err)
	}
	r, err := trust.NewRequest(k.hosts())
	if err != nil {
		return err
	}
	for try := 0; ; try++ {
		grant, err := k.askGrant(ctx, peer, t, r)
		if err == nil {
			if err := k.Accept(r, grant); err != nil {
				return err
			}
			k.o.Log.Info("received a certificate from the cluster",
				zap.String("cluster", grant.ClusterID), zap.String("peer", peer))
			return k.useForGossip()
		}
		if !errors.Is(err, errs.ErrNotReady) || try > 20 || pause.For(ctx, 200*time.Millisecond) != nil {
			return err
		}
	}
}

// askGrant sends the token to the node at peer, after that node has proved that it belongs to the
// token's cluster.
func (k *Keys) askGrant(ctx context.Context, peer string, t trust.JoinToken, r *trust.Request) (trust.Grant, error) {
	req, err := json.Marshal(Request{Token: t.ID, Secret: t.Secret, ID: k.o.ID, Cluster: k.o.ClusterID(), CSR: r.CSR})
	if err != nil {
		return trust.Grant{}, err
	}
	res, err := k.node.Transport.AskAsStranger(ctx, peer, t.Verify, req)
	refused := new(transport.RefusedError)
	switch {
	case errors.As(err, &refused):
		return trust.Grant{}, fmt.Errorf("%w: %w", errs.ErrRefused, err)
	case err != nil:
		return trust.Grant{}, fmt.Errorf("%w: %w", errs.ErrUnreachable, err)
	}
	var a answer
	if err := json.Unmarshal(res, &a); err != nil {
		return trust.Grant{}, errors.New("can't decode the peer's response") // omit err: it may quote secrets
	}
	switch {
	case a.Refused != "" && a.Retryable:
		reason := strings.TrimPrefix(a.Refused, errs.ErrNotReady.Error()+": ")
		return trust.Grant{}, errs.WithHint(fmt.Errorf("%w: %s", errs.ErrNotReady, reason), a.Hint)
	case a.Refused != "" || a.Grant == nil:
		reason := strings.TrimPrefix(a.Refused, errs.ErrRefused.Error()+": ")
		return trust.Grant{}, errs.WithHint(fmt.Errorf("%w: %s", errs.ErrRefused, reason), a.Hint)
	}
	return *a.Grant, nil
}
