package trust

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// JoinToken lets a machine become a node. The machine sends the token's secret only to a cluster whose authority
// matches the fingerprint.
type JoinToken struct {
	ID          string // identifies the token; not secret
	Fingerprint string // fingerprint of the cluster's authority
	Secret      string
}

const joinTokenPrefix = "bnjoin"

// NewJoinToken creates a token for a cluster. authority is the certificate of the cluster's authority, and epoch is
// that authority's epoch.
func NewJoinToken(epoch uint64, authority []byte) JoinToken {
	id := make([]byte, 4)
	secret := make([]byte, 32)
	_, _ = rand.Read(id) // never fails
	_, _ = rand.Read(secret)
	return JoinToken{
		ID: fmt.Sprintf("%x-%d", id, epoch), Fingerprint: Fingerprint(authority),
		Secret: base64.RawURLEncoding.EncodeToString(secret),
	}
}

// JoinTokenEpoch returns the authority's epoch that is encoded in a join token's id.
func JoinTokenEpoch(id string) uint64 {
	_, text, _ := strings.Cut(id, "-")
	epoch, _ := strconv.ParseUint(text, 10, 64) // NewJoinToken wrote it
	return epoch
}

// Text is the form in which a token is handed over.
func (t JoinToken) Text() string {
	return strings.Join([]string{joinTokenPrefix, t.ID, t.Fingerprint, t.Secret}, ".")
}

// String hides the secret from logs.
func (t JoinToken) String() string { return "join token " + t.ID }

// GoString hides the secret from logs.
func (t JoinToken) GoString() string { return t.String() }

// Hash is what the cluster keeps of the secret.
func (t JoinToken) Hash() [32]byte { return sha256.Sum256([]byte(t.Secret)) }

// MatchesHash reports, in constant time, whether a secret matches the hash that the cluster keeps.
func MatchesHash(secret string, hash [32]byte) bool {
	sum := sha256.Sum256([]byte(secret))
	return subtle.ConstantTimeCompare(sum[:], hash[:]) == 1
}

// ErrJoinToken is returned for a text that is no join token.
var ErrJoinToken = errors.New("not a join token: create one with `botnode join-token create` on a node of the cluster")

// ParseJoinToken reads what Text writes.
func ParseJoinToken(text string) (JoinToken, error) {
	parts := strings.Split(strings.TrimSpace(text), ".")
	if len(parts) != 4 || parts[0] != joinTokenPrefix || parts[1] == "" {
		return JoinToken{}, ErrJoinToken
	}
	t := JoinToken{ID: parts[1], Fingerprint: parts[2], Secret: parts[3]}
	for _, s := range parts[2:] {
		if b, err := base64.RawURLEncoding.DecodeString(s); err != nil || len(b) != 32 {
			return JoinToken{}, ErrJoinToken
		}
	}
	return t, nil
}

// ErrOtherCluster is returned when the other end isn't the cluster that issued the join token.
var ErrOtherCluster = errors.New("the peer's certificate doesn't match the join token. Either the token is " +
	"for another cluster, or it was created before `botnode tls rotate`, or the peer is impersonating the cluster")

// Verify checks that a certificate chain ends with the token's authority. Call it before sending the secret.
func (t JoinToken) Verify(chain []*x509.Certificate) error {
	for _, root := range chain {
		if Fingerprint(root.Raw) == t.Fingerprint {
			_, err := verify(chain[0], []*x509.Certificate{root})
			return err
		}
	}
	return ErrOtherCluster
}
