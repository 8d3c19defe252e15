package keys

import (
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
)

// RenewIfInvalid renews a certificate that has expired, or that a wrong clock has dated in the future. No peer talks to
// such a node, so it gets no leader, and applies no log. It therefore looks for the authority's key on its own disk.
//
// Only the key and the dates are new. The authority and the enrolment stay, so whoever refused the node before its
// certificate expired still does. Only Follow may call it once the node has started.
func (k *Keys) RenewIfInvalid() {
	own, err := k.Certificate()
	if err != nil || isValidAt(own.Leaf, k.o.Now()) || time.Now().Before(k.nextRenewal) {
		return
	}
	if err := k.renewWithoutLeader(); err != nil {
		k.nextRenewal = time.Now().Add(renewRetry)
		k.o.Log.Error("the node's certificate isn't valid, and the node can't renew it",
			zap.String("code", "certificate_expired"), zap.Time("not_after", k.NotAfter()), zap.Error(err))
	}
}

// renewRetry is the pause after RenewIfInvalid has failed, since it may read the whole log.
const renewRetry = 10 * time.Second

func isValidAt(c *x509.Certificate, now time.Time) bool {
	return !now.Before(c.NotBefore) && !now.After(c.NotAfter)
}

func (k *Keys) renewWithoutLeader() error {
	if k.HasEnded(k.Holder().Enrolment) {
		return errors.New("this node was removed from the cluster, or another node took its id")
	}
	signer, err := k.findSigner()
	if err != nil {
		return err
	}
	cert, err := x509.ParseCertificate(signer.Cert)
	if err != nil {
		return err
	}
	if now := k.o.Now(); !isValidAt(cert, now) {
		return fmt.Errorf("the cluster's CA isn't valid at %s: check the clock", now.UTC().Format(time.RFC3339))
	}
	return k.renew(signer, nil)
}

// findSigner returns the authority that has signed this node's certificate, from the state or from the rest of the log.
func (k *Keys) findSigner() (fsm.Authority, error) {
	isSigner := func(a fsm.Authority) bool { return k.SignedBy(a.Cert) }
	var known []fsm.Authority
	k.state.View(func(s *fsm.State) { known = s.Trust().Authorities })
	if i := slices.IndexFunc(known, isSigner); i >= 0 {
		return known[i], nil
	}
	for entry, err := range k.node.Raft.Unapplied() {
		if err != nil {
			return fsm.Authority{}, err
		}
		known = fsm.AuthoritiesIn(entry)
		if i := slices.IndexFunc(known, isSigner); i >= 0 {
			return known[i], nil
		}
	}
	return fsm.Authority{}, errors.New("the data directory lacks the CA that has signed the certificate")
}
