package trust

import (
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Storage keeps a keychain's bytes.
type Storage interface {
	// Read returns os.ErrNotExist if nothing was ever written.
	Read() ([]byte, error)
	// Write makes b durable before it returns.
	Write(b []byte) error
}

// record is the stored form of a keychain. Its keys are unencrypted, so anyone who reads it can impersonate the node.
// Its file has mode 0600.
type record struct {
	Format    int      `json:"format"`
	ClusterID string   `json:"cluster_id"`
	NodeID    string   `json:"node_id"`
	Secrets   []Secret `json:"secrets"` // by epoch; old ones open old snapshots
	InUse     uint64   `json:"in_use"`  // the epoch of the secret to seal with
	Key       []byte   `json:"key"`     // the node's key, SEC 1 DER
	Chain     [][]byte `json:"chain"`   // the node's certificate and its authority's, DER
	Roots     [][]byte `json:"roots"`   // the trusted authorities, DER
	// Rev is the revision of the replicated state that last changed Secrets, InUse or Roots.
	Rev uint64 `json:"rev,omitempty"`
	// Enrolments is empty until the node has applied a state, and in the files of older versions.
	Enrolments Enrolments `json:"enrolments,omitzero"`
	// Founding is the authority that this node created with its cluster, kept until it is in the replicated state.
	Founding *Charter `json:"founding,omitempty"`
}

// Charter is what the node that has founded a cluster has to bring into the replicated state: the cluster's first
// authority.
type Charter struct {
	Cert      []byte `json:"cert"`       // DER
	SealedKey []byte `json:"sealed_key"` // under the secret of epoch 1
	NotAfter  int64  `json:"not_after"`  // expiry of the founder's certificate, Unix seconds
}

const (
	keychainFormat = 1
	// keptSecrets bounds how many versions of the secret a node keeps.
	keptSecrets = 16
)

// Keychain holds one node's key and certificate, the authorities that it trusts, and the cluster's secrets. Each change
// is durable before it takes effect. It is safe for concurrent use; reads don't block.
type Keychain struct {
	storage Storage
	id      string
	// Refuse, if set, is called with the holder of an otherwise valid certificate, and returns an error to reject the
	// holder. Set it before use.
	Refuse func(Holder) error

	mu   sync.Mutex // serializes changes
	live atomic.Pointer[state]
}

// state is the keychain's current content. It is replaced, never changed.
type state struct {
	rec    record
	own    tls.Certificate // Leaf set; zero without a certificate
	holder Holder
	roots  []*x509.Certificate
}

// Errors of a keychain.
var (
	// ErrNoCertificate is returned while the node belongs to no cluster yet.
	ErrNoCertificate = errors.New("this node has no certificate yet: it hasn't joined a cluster")
	// ErrCorruptKeychain is returned for a damaged file.
	ErrCorruptKeychain = errors.New("can't read this node's keys (trust.json): " +
		"restore the file. If you can't, remove the node from its cluster, " +
		"empty its --data-dir and join again with a join token")
	// ErrOtherNode is returned for the keys of another node.
	ErrOtherNode = errors.New("the keys in this directory belong to another node")
)

// OpenKeychain reads the keychain in storage. An empty storage means that the node belongs to no cluster.
func OpenKeychain(storage Storage, nodeID string) (*Keychain, error) {
	k := &Keychain{storage: storage, id: nodeID}
	b, err := storage.Read()
	if errors.Is(err, os.ErrNotExist) {
		k.live.Store(new(state))
		return k, nil
	}
	if err != nil {
		return nil, fmt.Errorf("trust.json: %w", err)
	}
	var rec record
	if err := json.Unmarshal(b, &rec); err != nil || rec.Format != keychainFormat {
		return nil, ErrCorruptKeychain
	}
	s, err := rec.open()
	if err != nil {
		return nil, fmt.Errorf("%w (%w)", ErrCorruptKeychain, err)
	}
	if rec.NodeID != nodeID {
		return nil, fmt.Errorf("%w (they belong to %q, this node is %q)", ErrOtherNode, rec.NodeID, nodeID)
	}
	k.live.Store(s)
	return k, nil
}

// open parses what rec holds.
func (rec record) open() (*state, error) {
	s := &state{rec: rec}
	if len(rec.Secrets) == 0 || len(rec.Chain) == 0 {
		return nil, errors.New("incomplete")
	}
	key, err := x509.ParseECPrivateKey(rec.Key)
	if err != nil {
		return nil, errors.New("invalid node private key") // err may contain key material
	}
	leaf, err := x509.ParseCertificate(rec.Chain[0])
	if err != nil {
		return nil, err
	}
	if s.holder, err = holderOf(leaf); err != nil {
		return nil, err
	}
	if pub, ok := leaf.PublicKey.(*ecdsa.PublicKey); !ok || !pub.Equal(key.Public()) {
		return nil, errors.New("the node's certificate doesn't match its private key")
	}
	s.own = tls.Certificate{Certificate: rec.Chain, PrivateKey: key, Leaf: leaf}
	for _, der := range rec.Roots {
		root, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, err
		}
		s.roots = append(s.roots, root)
	}
	return s, nil
}

// errUnchanged is returned by a change that changes nothing: it needs no write.
var errUnchanged = errors.New("unchanged")

// change applies f to a copy of the record, stores the result, and then makes it current.
func (k *Keychain) change(f func(*record) error) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	rec := k.live.Load().rec
	rec.Format = keychainFormat
	rec.NodeID = k.id
	rec.Secrets = slices.Clone(rec.Secrets)
	rec.Roots = slices.Clone(rec.Roots)
	rec.Chain = slices.Clone(rec.Chain)
	if err := f(&rec); errors.Is(err, errUnchanged) {
		return nil
	} else if err != nil {
		return err
	}
	s, err := rec.open()
	if err != nil {
		return err
	}
	b, err := json.MarshalIndent(rec, "", "  ")
	if err != nil {
		return err
	}
	if err := k.storage.Write(append(b, '\n')); err != nil {
		return fmt.Errorf("trust.json: %w", err)
	}
	k.live.Store(s)
	return nil
}

// Ready reports whether the node has a certificate.
func (k *Keychain) Ready() bool { return k.live.Load().own.Leaf != nil }

// Holder returns the holder of the node's own certificate; zero without one.
func (k *Keychain) Holder() Holder { return k.live.Load().holder }

// Certificate returns the node's certificate with its chain.
func (k *Keychain) Certificate() (*tls.Certificate, error) {
	s := k.live.Load()
	if s.own.Leaf == nil {
		return nil, ErrNoCertificate
	}
	return &s.own, nil
}

// NotAfter returns the expiry of the node's certificate; zero without one.
func (k *Keychain) NotAfter() time.Time {
	if leaf := k.live.Load().own.Leaf; leaf != nil {
		return leaf.NotAfter
	}
	return time.Time{}
}

// SignedBy reports whether the given authority (DER) issued the node's certificate.
func (k *Keychain) SignedBy(authority []byte) bool {
	chain := k.live.Load().rec.Chain
	return len(chain) > 1 && string(chain[1]) == string(authority)
}

// Verify returns the id of the node that a chain was issued to, if a trusted authority signed it and the node isn't
// refused.
func (k *Keychain) Verify(chain []*x509.Certificate) (string, error) {
	s := k.live.Load()
	if len(chain) == 0 {
		return "", errors.New("the peer presented no certificate: it isn't a node of this cluster")
	}
	h, err := verify(chain[0], s.roots)
	switch {
	case err != nil:
		return "", err
	case k.Refuse != nil:
		err = k.Refuse(h)
	}
	switch {
	case err != nil:
		return "", err
	case h.ClusterID != s.holder.ClusterID:
		return "", fmt.Errorf("the certificate belongs to another cluster (%s)", h.ClusterID)
	}
	return h.ID, nil
}

// Refuses reports whether Refuse rejects a certificate's holder. It doesn't check the signature, so it is only for
// certificates that were verified before.
func (k *Keychain) Refuses(leaf *x509.Certificate) bool {
	h, err := holderOf(leaf)
	if err != nil {
		return true
	}
	return k.Refuse != nil && k.Refuse(h) != nil
}

// verify checks a leaf against roots. It ignores host names: a node's identity counts, not its address.
func verify(leaf *x509.Certificate, roots []*x509.Certificate) (Holder, error) {
	pool := x509.NewCertPool()
	for _, r := range roots {
		pool.AddCert(r)
	}
	_, err := leaf.Verify(x509.VerifyOptions{Roots: pool, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	if err != nil {
		var invalid x509.CertificateInvalidError
		if errors.As(err, &invalid) && invalid.Reason == x509.Expired {
			return Holder{}, fmt.Errorf("the certificate has expired or is not yet valid (valid from %s to %s): "+
				"check the clocks, and look for code=certificate_expired in that node's log",
				leaf.NotBefore.Format(time.RFC3339), leaf.NotAfter.Format(time.RFC3339))
		}
		return Holder{}, fmt.Errorf("the certificate isn't signed by this cluster's CA: %w", err)
	}
	return holderOf(leaf)
}

// Secrets returns the cluster's secrets by epoch, and the epoch in use.
func (k *Keychain) Secrets() (all []Secret, inUse uint64) {
	s := k.live.Load()
	return s.rec.Secrets, s.rec.InUse
}

// Secret returns the secret of an epoch.
func (k *Keychain) Secret(epoch uint64) (Secret, bool) { return k.live.Load().rec.secret(epoch) }

func (rec *record) secret(epoch uint64) (Secret, bool) {
	for _, s := range rec.Secrets {
		if s.Epoch == epoch {
			return s, true
		}
	}
	return Secret{}, false
}

// Current returns the secret to seal with; false without one.
func (k *Keychain) Current() (Secret, bool) { return k.Secret(k.live.Load().rec.InUse) }

// BackupKey returns the backup key of an epoch. The method can be passed to NewReader as its parameter key.
func (k *Keychain) BackupKey(epoch uint64) (BackupKey, bool) {
	s, ok := k.Secret(epoch)
	return s.BackupKey(), ok
}

// Rev returns the revision of the replicated state that last changed the node's secrets or authorities. Learn ignores
// older revisions.
func (k *Keychain) Rev() uint64 { return k.live.Load().rec.Rev }

// Roots returns the trusted authorities, DER.
func (k *Keychain) Roots() [][]byte { return k.live.Load().rec.Roots }

// Founding returns the charter that the founder has yet to add to the replicated state.
func (k *Keychain) Founding() (Charter, bool) {
	if c := k.live.Load().rec.Founding; c != nil {
		return *c, true
	}
	return Charter{}, false
}
