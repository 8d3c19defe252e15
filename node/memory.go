package node

import (
	"context"
	"net"

	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/internal/storage/datakey"
	"github.com/botnode/botnode/internal/storage/recordfile"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node/cluster"
	"github.com/botnode/botnode/trust"
)

// Memory replaces a node's data directory. It outlives the node, so
// that the node can be started again on it. One node at a time may use it.
type Memory struct {
	identity *membership.Memory
	raft     *store.Memory
	trust    *trust.Memory
	stories  *recordfile.Memory
	logs     *recordfile.Memory
	dataKey  *datakey.Key

	fileHistory *recordfile.Memory
}

// NewMemory returns the Memory of a node that has never run.
func NewMemory() *Memory {
	return &Memory{
		identity: new(membership.Memory), raft: store.NewMemory(), trust: new(trust.Memory), dataKey: datakey.New(),
		stories: new(recordfile.Memory), logs: new(recordfile.Memory), fileHistory: new(recordfile.Memory),
	}
}

// Clone returns a copy of what is stored now: what the node would find after a
// crash. A node that still runs goes on with the original.
func (m *Memory) Clone() *Memory {
	// Copy the identity first: an identity that is ahead of its log would look like a lost log. Nor may the
	// history of files be ahead of it.
	return &Memory{
		fileHistory: m.fileHistory.Clone(),
		identity:    m.identity.Clone(), raft: m.raft.Clone(), trust: m.trust.Clone(), dataKey: m.dataKey,
		stories: m.stories.Clone(), logs: m.logs.Clone(),
	}
}

// log returns Raft's store, or nil for a nil Memory.
func (m *Memory) log() *store.Memory {
	if m == nil {
		return nil
	}
	return m.raft
}

func (o *Options) openIdentity() (*membership.Identity, error) {
	if o.Memory != nil {
		return membership.OpenMemory(o.Memory.identity, o.ID)
	}
	if err := cluster.CheckIdentity(o.DataDir); err != nil {
		return nil, err
	}
	return membership.OpenIdentity(o.DataDir, o.ID)
}

// stateDir is the directory of the node's state, "" for memory.
func (o *Options) stateDir() string {
	if o.Memory != nil {
		return ""
	}
	return o.DataDir
}

// dialer returns the dial function of Options.Network, or nil for the machine's network.
func (o *Options) dialer() func(ctx context.Context, network, addr string) (net.Conn, error) {
	if o.Network == nil {
		return nil
	}
	return o.Network.DialContext
}
