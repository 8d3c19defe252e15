package keys

import (
	"context"
	"fmt"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/trust"
)

var _ admin.Secrets = (*Keys)(nil)

// errNoTLS refuses an operation that needs certificates.
func errNoTLS() error {
	return errs.WithHint(fmt.Errorf("%w: this cluster has no TLS between its nodes", errs.ErrRefused),
		"to enable TLS on a single-node cluster, restart the node with --cluster-tls (docs/grow.md)")
}

// authorityTimeout is longer than a bootstrap node takes to record the cluster's authority.
const authorityTimeout = 4 * time.Second

// AwaitAuthority waits briefly until the cluster's authority is recorded, which in a new cluster may
// take a moment.
func (k *Keys) AwaitAuthority(ctx context.Context) error {
	if !k.state.Member() {
		return errs.WithHint(errs.ErrNotInCluster,
			"first run `botnode setup` again; without setup, run `botnode join PEER`, "+
				"or `botnode init` to create a new cluster")
	}
	ctx, cancel := context.WithTimeout(ctx, authorityTimeout)
	defer cancel()
	if k.state.Await(ctx, func(s *fsm.State) bool { return s.Trust().Epoch != 0 }) != nil {
		return fmt.Errorf("%w: the cluster's CA certificate is still being set up", errs.ErrNotReady)
	}
	return nil
}

// CreateJoinToken implements admin.Secrets.
func (k *Keys) CreateJoinToken(ctx context.Context, life time.Duration) (out api.JoinToken, err error) {
	if !k.Enabled() {
		return out, errNoTLS()
	}
	if err := k.AwaitAuthority(ctx); err != nil {
		return out, err
	}
	_, err = k.state.Change(ctx, func(s *fsm.State) (fsm.Command, error) {
		authority := s.Trust().Authority()
		now := time.Now()
		t := trust.NewJoinToken(authority.Epoch, authority.Cert)
		kept := fsm.JoinToken{ID: t.ID, Hash: t.Hash(), Expires: now.Add(life).UnixMilli()}
		out = admin.JoinTokenOf(kept, authority.Epoch)
		out.Token = t.Text()
		return &fsm.PutJoinToken{Rev: s.Trust().Rev, Token: kept, Now: now.UnixMilli()}, nil
	})
	if err != nil {
		return api.JoinToken{}, err
	}
	return out, nil
}

// TLS implements admin.Secrets.
func (k *Keys) TLS() api.TLS {
	out := api.TLS{Members: []api.TLSMember{}, Authorities: []api.TLSAuthority{}}
	if !k.Enabled() {
		return out
	}
	out.Enabled = true
	k.state.View(func(s *fsm.State) {
		t := s.Trust()
		out.Epoch = t.Epoch
		out.Next = t.Next
		for _, a := range t.Authorities {
			out.Authorities = append(out.Authorities, api.TLSAuthority{
				Epoch: a.Epoch, Fingerprint: trust.Fingerprint(a.Cert), Certificate: trust.PEM(a.Cert),
			})
		}
		for _, id := range t.Members() {
			m, _ := t.Member(id)
			out.Members = append(out.Members, api.TLSMember{
				ID: id, Holds: m.Holds, Certificate: m.Cert, NotAfter: time.Unix(m.NotAfter, 0).UTC(),
				Behind: holdsUpRotation(t, m),
			})
		}
	})
	return out
}

// holdsUpRotation reports whether a rotation waits for a member: for it to get the new secret or, once that secret is
// in use, a certificate from the new authority.
func holdsUpRotation(t *fsm.Trust, m fsm.Member) bool {
	if t.Next == 0 {
		return false
	}
	lacksSecret := m.Holds < t.Next
	lacksCertificate := t.Epoch == t.Next && m.Cert < t.Next
	return lacksSecret || lacksCertificate
}

// RotateTLS implements admin.Secrets.
func (k *Keys) RotateTLS(ctx context.Context) error {
	if !k.Enabled() {
		return errNoTLS()
	}
	if err := k.state.Sync(ctx); err != nil {
		return err
	}
	var rev, epoch uint64
	k.state.View(func(s *fsm.State) {
		rev = s.Trust().Rev
		epoch = s.Trust().Epoch
	})
	secret, ok := k.Secret(epoch)
	if !ok {
		return fmt.Errorf("%w: this node has not received the current cluster secret yet", errs.ErrNotReady)
	}
	next := trust.NewSecret(epoch + 1)
	a, err := trust.NewAuthority(k.o.ClusterID(), next.Epoch, k.o.Now())
	if err != nil {
		return err
	}
	sealed, err := a.SealKey(next)
	if err != nil {
		return err
	}
	_, err = k.state.Command(ctx, &fsm.Rotate{
		Rev: rev, Authority: fsm.Authority{Epoch: next.Epoch, Cert: a.Cert.Raw, Key: sealed},
		Secret: fsm.SealedSecret{Epoch: next.Epoch, Under: epoch, Box: trust.SealNext(secret, next)},
	})
	if err == nil {
		k.o.Log.Info("started rotating the cluster's keys", zap.Uint64("epoch", next.Epoch))
	}
	return err
}

// BackupKey implements admin.Secrets.
func (k *Keys) BackupKey() (string, error) {
	if !k.Enabled() {
		return "", errNoTLS()
	}
	secret, ok := k.Current()
	if !ok {
		return "", fmt.Errorf("%w: %w", errs.ErrNotInCluster, trust.ErrNoCertificate)
	}
	return secret.BackupKey().Text(), nil
}
