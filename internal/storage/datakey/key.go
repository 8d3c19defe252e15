// Package datakey keeps a node's data key, which encrypts everything that the node writes to disk about people.
//
// The key is created at the node's first start, and never changes. It is stored in the data directory, either in clear
// or encrypted with an "outside key" that the operator keeps elsewhere. So an outside key can be added or replaced
// without rewriting any data.
//
// The package knows nothing of the cluster: each node has its own key, and no key is ever sent to another node.
package datakey

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
)

// size is the size in bytes of a data key, and of each key that is derived from it.
const size = 32

// Key is a data key. It is safe for concurrent use.
type Key struct{ secret []byte }

// New returns a random key that is stored nowhere.
func New() *Key {
	k := &Key{secret: make([]byte, size)}
	_, _ = rand.Read(k.secret) // never fails
	return k
}

// Derive returns the key for a purpose. Stored data depends on the purpose's text, so that must never change.
func (k *Key) Derive(purpose string) [size]byte {
	b, err := hkdf.Key(sha256.New, k.secret, nil, "botnode "+purpose, size)
	if err != nil {
		panic(err) // only for a key of more than 255 hashes
	}
	return [size]byte(b)
}

// AEAD returns AES-256-GCM with the key that is derived for a purpose. Seal draws a random nonce and puts it before the
// result, so Seal and Open take a nil nonce. One purpose may seal at most 2^32 messages. For more, use several
// purposes, for example by including a file's number in the purpose.
func (k *Key) AEAD(purpose string) cipher.AEAD {
	key := k.Derive(purpose)
	block, err := aes.NewCipher(key[:])
	if err != nil {
		panic(err) // only for a key of another size
	}
	gcm, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		panic(err) // only for another cipher than AES
	}
	return gcm
}

// ID identifies the key, and is no secret.
func (k *Key) ID() string {
	id := k.Derive("id")
	return hex.EncodeToString(id[:8])
}

// String hides the key from logs.
func (k *Key) String() string { return "data key " + k.ID() }

// GoString hides the key from logs.
func (k *Key) GoString() string { return k.String() }
