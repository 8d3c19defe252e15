package keys

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/trust"
)

// renewCheck is how often a node checks whether its certificate expires soon. validityCheck takes its place while the
// node has no leader, since the certificate may be the cause.
const (
	renewCheck    = 10 * time.Minute
	validityCheck = time.Second
)

// Follow keeps this node's keys in line with the replicated state: it takes
// the steps of a rotation, and renews its certificate.
func (k *Keys) Follow(ctx context.Context) {
	if !k.Enabled() {
		k.failIfTLS(ctx)
		return
	}
	var seen uint64
	failed := false
	for ctx.Err() == nil {
		k.RenewIfInvalid()
		var t trustView
		k.state.View(func(s *fsm.State) { t = viewTrust(s.Trust(), k.o.ID) })
		wait := renewCheck
		if k.state.Freshness().Stale {
			wait = validityCheck
		}
		if t.rev != seen || failed || k.expiresSoon() {
			err := k.reconcile(ctx, t)
			failed = err != nil
			if failed {
				k.o.Log.Warn("failed to update the node's TLS and encryption keys; retrying",
					zap.String("code", "trust_behind"), zap.Error(err))
				wait = time.Second
			}
			seen = t.rev
		}
		if !k.wait(ctx, t.rev, wait) {
			return
		}
	}
}

// failIfTLS ends a node without keys as soon as its log shows that the cluster has TLS.
func (k *Keys) failIfTLS(ctx context.Context) {
	for !k.Missing() {
		if !k.wait(ctx, 0, renewCheck) {
			return
		}
	}
	k.o.Log.Error("this node's TLS keys are missing", zap.String("code", "keys_gone"), zap.Error(ErrGone))
	k.o.Fatal(ErrGone)
}

// removalGrace is how long a removed node keeps its connections, so that a leaving node gets the answer to
// its own removal.
const removalGrace = 200 * time.Millisecond

// CloseRemoved closes the connections to and from removed nodes, since certificates are checked only
// when a connection is made.
func (k *Keys) CloseRemoved(ctx context.Context) {
	if !k.Enabled() {
		return
	}
	for {
		var rev uint64
		k.state.View(func(s *fsm.State) { rev = s.Trust().Rev })
		if pause.For(ctx, removalGrace) != nil {
			return
		}
		k.node.Transport.CloseRefused(k.Refuses)
		if !k.wait(ctx, rev, renewCheck) {
			return
		}
	}
}

// wait waits until the trust's revision differs from rev, or the duration has passed. It returns false
// once ctx has ended.
func (k *Keys) wait(ctx context.Context, rev uint64, wait time.Duration) bool {
	bounded, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	_ = k.state.AwaitTopology(bounded, func(s *fsm.State) bool { return s.Trust().Rev != rev }) // a timeout is fine
	return ctx.Err() == nil
}

// trustView is what a node needs to know of the replicated state's certificates and secrets. An epoch is a version of
// the cluster's secret: epoch is the one in use, and next the one that a rotation is moving to, or 0.
type trustView struct {
	rev, epoch, next uint64
	roots            [][]byte
	sealed           []trust.SealedSecret
	authority        fsm.Authority // in use
	enrolments       trust.Enrolments
	member           fsm.Member
	known            bool // this node is a member
}

func viewTrust(t *fsm.Trust, id string) trustView {
	v := trustView{rev: t.Rev, epoch: t.Epoch, next: t.Next, authority: t.Authority()}
	for _, a := range t.Authorities {
		v.roots = append(v.roots, a.Cert)
	}
	if len(t.Secret.Box) > 0 {
		v.sealed = []trust.SealedSecret{{Epoch: t.Secret.Epoch, Under: t.Secret.Under, Box: t.Secret.Box}}
	}
	v.enrolments.Count = t.Enrolments
	for _, other := range t.Members() {
		member, _ := t.Member(other)
		v.enrolments.Current = append(v.enrolments.Current, member.Enrolment)
	}
	v.member, v.known = t.Member(id)
	return v
}

func (k *Keys) expiresSoon() bool {
	return k.Ready() && k.NotAfter().Sub(k.o.Now()) < trust.RenewBefore
}

// addrChanged reports whether this node has an address that its certificate doesn't name. Other nodes don't mind that,
// but clients of the admin API would refuse the certificate.
func (k *Keys) addrChanged() bool {
	own, err := k.Certificate()
	return err == nil && slices.ContainsFunc(k.hosts(), func(host string) bool {
		return own.Leaf.VerifyHostname(host) != nil
	})
}

// reconcile brings this node's keys up to date with the state, and reports them to the cluster. It ignores
// a state that predates the node's enrolment or keys: that state is being replayed, and its
// certificates are stale.
func (k *Keys) reconcile(ctx context.Context, t trustView) error {
	if t.epoch == 0 || !k.Ready() {
		return nil
	}
	if err := k.LearnEnrolments(t.enrolments); err != nil {
		return err
	}
	own := k.Holder().Enrolment
	isMember := t.known && t.member.Enrolment == own && !k.HasEnded(own)
	if !isMember || t.rev < k.Rev() {
		return nil
	}
	if err := k.Learn(t.roots, t.sealed, t.epoch, t.rev); err != nil {
		return err
	}
	if err := k.useForGossip(); err != nil {
		return err
	}
	if k.needsRenewal(t) {
		if err := k.renew(t.authority, t.roots); err != nil {
			return err
		}
	}
	k.named = true
	if err := k.reportKeys(ctx, t); err != nil {
		return err
	}
	return k.sealSnapshot(ctx, t)
}

// needsRenewal reports whether this node's certificate is from an old authority, expires soon, or doesn't name the
// addresses with which this process has started.
func (k *Keys) needsRenewal(t trustView) bool {
	if !k.SignedBy(t.authority.Cert) || k.expiresSoon() {
		return true
	}
	return !k.named && k.addrChanged()
}

// sealSnapshot takes a new snapshot once a rotation is complete. A quiet cluster seldom takes one, and
// a node keeps only a limited number of secrets: the old snapshot would outlive the secret that opens
// it.
func (k *Keys) sealSnapshot(ctx context.Context, t trustView) error {
	if t.next != 0 || t.epoch == k.sealed {
		return nil
	}
	if t.epoch > 1 {
		if err := k.node.Raft.Snapshot(ctx); err != nil && !errors.Is(err, consensus.ErrNothingToSnapshot) {
			return err
		}
	}
	k.sealed = t.epoch
	return nil
}

// renew issues a new certificate for this node. Any holder of the secret can open the authority's key. The node
// trusts roots from then on, in addition to those that it has.
func (k *Keys) renew(signer fsm.Authority, roots [][]byte) error {
	a, err := k.authority(signer)
	if err != nil {
		return err
	}
	r, err := trust.NewRequest(k.hosts())
	if err != nil {
		return err
	}
	cert, err := a.Sign(r.CSR, k.Holder(), k.o.Now())
	if err != nil {
		return err
	}
	k.o.Log.Info("renewed the node's certificate", zap.Uint64("epoch", signer.Epoch))
	return k.Accept(r, trust.Grant{ClusterID: k.Holder().ClusterID, Cert: cert, Roots: roots})
}

// authority opens the key of a replicated authority.
func (k *Keys) authority(a fsm.Authority) (*trust.Authority, error) {
	secret, ok := k.Secret(a.Epoch)
	if !ok {
		return nil, fmt.Errorf("can't load version %d of the cluster secret: %w", a.Epoch, trust.ErrNoKey)
	}
	return trust.OpenAuthority(secret, a.Cert, a.Key)
}

// reportKeys tells the cluster which secret and certificate this node has on disk. The
// certificate is signed by the authority in use.
func (k *Keys) reportKeys(ctx context.Context, t trustView) error {
	secrets, _ := k.Secrets()
	cmd := &fsm.ReportKeys{
		Node: k.o.ID, Enrolment: k.Holder().Enrolment, Cert: t.authority.Epoch,
		Holds: min(secrets[len(secrets)-1].Epoch, max(t.epoch, t.next)), NotAfter: k.NotAfter().Unix(),
	}
	if t.member.Holds >= cmd.Holds && t.member.Cert >= cmd.Cert && t.member.NotAfter >= cmd.NotAfter {
		return nil
	}
	// A refusal is an error too: a report that a restore has overtaken must be repeated, or a rotation would never end.
	_, err := k.state.Command(ctx, cmd)
	return err
}
