// Package clients (not public API) looks up client keys, with which programs authenticate at the proxy. Before a client
// is refused for a key or a right that this node doesn't know, the node catches up with the cluster.
package clients

import (
	"context"
	"crypto/sha256"
	"strings"
	"sync"

	"github.com/botnode/botnode/fsm"
)

// maxKey is the length in bytes above which a text isn't even looked up.
const maxKey = 256

// HashKey returns the hash of a client key that the state stores. A key has 256 random bits, so a plain
// hash gives nothing away.
func HashKey(key string) [32]byte { return sha256.Sum256([]byte(key)) }

// Client is the holder of a client key.
type Client struct {
	Bot    string
	Name   string // the key's name
	Rights fsm.Rights
	Hash   [32]byte // the key's hash, to check later that the key is still valid
	// Copy is 0 for a key in the replicated state. A node also makes a key for each copy, or running instance, of a
	// worker that it serves. Copy is then the id of that copy.
	Copy uint64
	// IsExec marks the key that a node has made for one run of an operator's command, as with `botnode exec`.
	IsExec bool
}

// Replica is the node's copy of the cluster's state; see package replica.
type Replica interface {
	// View shows the applied state.
	View(f func(s *fsm.State)) (index uint64)
	// Sync returns once this node has applied everything that was committed before the
	// call; an error means that no quorum could be asked in time.
	Sync(ctx context.Context) error
}

// Keys finds the client keys of all bots: those in the replicated state, and those that only this node knows.
type Keys struct {
	replica Replica
	syncer  *syncer
	local   sync.Map // the Clients that were added with Add, by hash
}

// New returns the keys in a replica. The caller must call Run. When ctx ends, Run returns and waiting calls fail.
func New(ctx context.Context, r Replica) *Keys { return &Keys{replica: r, syncer: newSyncer(ctx)} }

// Add adds a key that only this node knows.
func (k *Keys) Add(c Client) { k.local.Store(c.Hash, c) }

// Remove undoes Add.
func (k *Keys) Remove(hash [32]byte) { k.local.Delete(hash) }

// Lookup looks up the key in an Authorization header or an IDENTIFY, with or without the prefix "Bot " or
// "Bearer ". ok is false for an unknown key.
func (k *Keys) Lookup(shown string) (c Client, ok bool) {
	if len(shown) > maxKey {
		return Client{}, false
	}
	if scheme, key, found := strings.Cut(shown, " "); found {
		if strings.EqualFold(scheme, "Bot") || strings.EqualFold(scheme, "Bearer") {
			shown = key
		}
	}
	return k.ByHash(HashKey(strings.TrimSpace(shown)))
}

// ByHash looks up a key by its hash.
func (k *Keys) ByHash(hash [32]byte) (c Client, ok bool) {
	if local, found := k.local.Load(hash); found {
		c, ok = local.(Client)
		return c, ok
	}
	k.replica.View(func(st *fsm.State) {
		for _, name := range st.BotNames() {
			if key, found := st.Bot(name).ClientKeyOf(hash); found {
				c = Client{Bot: name, Name: key.Name, Rights: key.Rights, Hash: hash}
				ok = true
				return
			}
		}
	})
	return c, ok
}
