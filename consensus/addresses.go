package consensus

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// addresses finds the address of a node by its id. It asks package membership first, through resolve, and falls back on
// Raft's configuration.
type addresses struct {
	self    string
	addr    string
	resolve func(id string) (string, bool)
	servers func() []Server
}

var errNoAddress = errors.New("the node's address is unknown")

// ServerAddr returns the address of a node.
func (a *addresses) ServerAddr(id raft.ServerID) (raft.ServerAddress, error) {
	if string(id) == a.self {
		return raft.ServerAddress(a.addr), nil
	}
	if a.resolve != nil {
		if addr, ok := a.resolve(string(id)); ok && addr != "" {
			return raft.ServerAddress(addr), nil
		}
	}
	for _, s := range a.servers() {
		if s.ID == string(id) {
			return raft.ServerAddress(s.Addr), nil
		}
	}
	return "", fmt.Errorf("%w: %s", errNoAddress, id)
}
