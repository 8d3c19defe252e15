package trust

import (
	"bytes"
	"cmp"
	"crypto/ecdsa"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Found creates the secret and the authority of a new cluster, and this node's certificate. A second call for the same
// cluster does nothing. Such a call happens if the node has crashed between Found and the cluster's first log entry.
func (k *Keychain) Found(clusterID string, hosts []string, now time.Time) error {
	if s := k.live.Load(); s.rec.ClusterID == clusterID {
		return nil
	} else if s.rec.ClusterID != "" {
		return fmt.Errorf("this node already has keys for cluster %s", s.rec.ClusterID)
	}
	secret := NewSecret(1)
	a, err := NewAuthority(clusterID, secret.Epoch, now)
	if err != nil {
		return err
	}
	sealed, err := a.SealKey(secret)
	if err != nil {
		return err
	}
	key, request, err := newRequest(hosts)
	if err != nil {
		return err
	}
	cert, err := a.Sign(request, Holder{ClusterID: clusterID, ID: k.id, Enrolment: 1}, now)
	if err != nil {
		return err
	}
	return k.change(func(rec *record) error {
		rec.ClusterID = clusterID
		rec.Secrets = []Secret{secret}
		rec.InUse = secret.Epoch
		rec.Roots = [][]byte{a.Cert.Raw}
		leaf, err := x509.ParseCertificate(cert)
		if err != nil {
			return err
		}
		rec.Founding = &Charter{Cert: a.Cert.Raw, SealedKey: sealed, NotAfter: leaf.NotAfter.Unix()}
		return rec.setCertificate(key, cert)
	})
}

// setCertificate stores key and its certificate, together with the authority that signed it.
func (rec *record) setCertificate(key *ecdsa.PrivateKey, cert []byte) error {
	leaf, err := x509.ParseCertificate(cert)
	if err != nil {
		return fmt.Errorf("invalid certificate: %w", err)
	}
	der, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		return err
	}
	for _, root := range rec.Roots {
		r, err := x509.ParseCertificate(root)
		if err == nil && leaf.CheckSignatureFrom(r) == nil {
			rec.Key = der
			rec.Chain = [][]byte{cert, root}
			return nil
		}
	}
	return errors.New("the certificate isn't signed by a CA that this node trusts")
}

// Founded records that the founder's Charter has reached the replicated state.
func (k *Keychain) Founded() error {
	return k.change(func(rec *record) error {
		rec.Founding = nil
		return nil
	})
}

// Request is a key and its pending certificate request. It is kept only in memory.
type Request struct {
	key *ecdsa.PrivateKey
	CSR []byte // DER
}

// NewRequest generates a key and a request for a certificate that is valid for hosts.
func NewRequest(hosts []string) (*Request, error) {
	key, csr, err := newRequest(hosts)
	return &Request{key: key, CSR: csr}, err
}

// Grant is what a node gets with its certificate.
type Grant struct {
	ClusterID string   `json:"cluster_id"`
	Cert      []byte   `json:"cert"`
	Roots     [][]byte `json:"roots"`
	// Secrets and InUse are set for a node that enrols, and unset for one that
	// renews its certificate.
	Secrets []Secret `json:"secrets,omitempty"`
	InUse   uint64   `json:"in_use,omitempty"`
}

// String hides the secrets from logs.
func (g Grant) String() string { return "keys for cluster " + g.ClusterID }

// GoString hides the secrets from logs.
func (g Grant) GoString() string { return g.String() }

// Accept stores the certificate, authorities and secrets granted for r.
func (k *Keychain) Accept(r *Request, g Grant) error {
	return k.change(func(rec *record) error {
		if rec.ClusterID != "" && rec.ClusterID != g.ClusterID {
			return fmt.Errorf("this node has keys for cluster %s, but received keys for cluster %s",
				rec.ClusterID, g.ClusterID)
		}
		rec.ClusterID = g.ClusterID
		for _, root := range g.Roots {
			rec.addRoot(root)
		}
		for _, s := range g.Secrets {
			rec.keep(s)
		}
		rec.InUse = max(rec.InUse, g.InUse)
		return rec.setCertificate(r.key, g.Cert)
	})
}

func (rec *record) addRoot(root []byte) {
	if !slices.ContainsFunc(rec.Roots, func(r []byte) bool { return string(r) == string(root) }) {
		rec.Roots = append(rec.Roots, root)
	}
}

// keep adds a secret unless its epoch is known, and drops the oldest secrets beyond keptSecrets.
func (rec *record) keep(s Secret) {
	if _, ok := rec.secret(s.Epoch); ok {
		return
	}
	rec.Secrets = append(rec.Secrets, s)
	slices.SortFunc(rec.Secrets, func(a, b Secret) int { return cmp.Compare(a.Epoch, b.Epoch) })
	if n := len(rec.Secrets); n > keptSecrets {
		rec.Secrets = rec.Secrets[n-keptSecrets:]
	}
}

// Rename reissues the node's certificate for another cluster id, with the same authority and secrets. That is needed
// when a cluster has lost its majority, and continues under a new id.
func (k *Keychain) Rename(clusterID string, a *Authority, now time.Time) error {
	own := k.live.Load().own.Leaf
	if own == nil {
		return ErrNoCertificate
	}
	hosts := slices.Clone(own.DNSNames)
	for _, ip := range own.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	r, err := NewRequest(hosts)
	if err != nil {
		return err
	}
	h := k.Holder()
	h.ClusterID = clusterID
	cert, err := a.Sign(r.CSR, h, now)
	if err != nil {
		return err
	}
	return k.change(func(rec *record) error {
		rec.ClusterID = clusterID
		rec.Enrolments = Enrolments{} // the new cluster counts on from this node's log, which may lack the last ones
		return rec.setCertificate(r.key, cert)
	})
}

// sealSecret is the purpose for which the next secret is sealed under the one before.
const sealSecret = "next secret"

// SealNext seals a secret under its predecessor, for the nodes that hold the predecessor.
func SealNext(under, next Secret) []byte {
	return under.Seal(sealSecret, fmt.Sprint(next.Epoch), next.Key[:])
}

// Learn updates the keychain from the replicated state during a rotation: the trusted authorities, the new secrets
// (each sealed under its predecessor), and the epoch in use. The authority that signed the node's current certificate
// always stays trusted.
//
// rev is the revision of that state. A node that starts from an old snapshot goes through old states again, and Learn
// ignores those. Otherwise the node would stop trusting the peers that must send it the rest of the log.
func (k *Keychain) Learn(roots [][]byte, sealed []SealedSecret, inUse, rev uint64) error {
	return k.change(func(rec *record) error {
		if rev < rec.Rev {
			return errUnchanged
		}
		had := *rec
		for _, s := range sealed {
			if err := rec.unseal(s); err != nil {
				return err
			}
		}
		if _, ok := rec.secret(inUse); !ok {
			return fmt.Errorf("version %d of the cluster's secret key: %w", inUse, ErrNoKey)
		}
		rec.InUse = inUse
		rec.Roots = slices.Clone(roots)
		if len(rec.Chain) > 1 {
			rec.addRoot(rec.Chain[1])
		}
		if had.InUse == rec.InUse && slices.Equal(had.Secrets, rec.Secrets) &&
			slices.EqualFunc(had.Roots, rec.Roots, bytes.Equal) {
			return errUnchanged
		}
		rec.Rev = rev
		return nil
	})
}

// SealedSecret is a secret as it is replicated.
type SealedSecret struct {
	Epoch, Under uint64
	Box          []byte
}

// unseal decrypts a secret with its predecessor and keeps it, unless its epoch is known already.
func (rec *record) unseal(s SealedSecret) error {
	if _, ok := rec.secret(s.Epoch); ok {
		return nil
	}
	under, ok := rec.secret(s.Under)
	if !ok {
		return fmt.Errorf("can't decrypt version %d of the cluster's secret key without the previous version, %d: %w",
			s.Epoch, s.Under, ErrNoKey)
	}
	key, err := under.Unseal(sealSecret, fmt.Sprint(s.Epoch), s.Box)
	if err != nil || len(key) != KeySize {
		return fmt.Errorf("version %d of the cluster's secret key: %w", s.Epoch, ErrSealed)
	}
	rec.keep(Secret{Epoch: s.Epoch, Key: [KeySize]byte(key)})
	return nil
}
