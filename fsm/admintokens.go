package fsm

import (
	"maps"

	"github.com/botnode/botnode/internal/operator/access"
)

// AdminRight says what the holder of an admin token may do. Compare rights with its method Covers.
type AdminRight = access.AdminRight

// The rights of an admin token.
const (
	AdminRead    = access.AdminRead    // read everything but secrets
	AdminOperate = access.AdminOperate // run the cluster, too: move, drain, configure
	AdminAll     = access.AdminAll     // also manage secrets and the cluster's membership
	AdminDeploy  = access.AdminDeploy  // read, and replace a worker's code and files; not part of AdminAll
)

// AdminOperateOrDeploy is what a request needs that either of those rights allows. No token has it.
const AdminOperateOrDeploy = access.AdminOperateOrDeploy

// ParseAdminRight parses "read", "operator", "admin" or "deploy".
func ParseAdminRight(name string) (AdminRight, bool) { return access.ParseAdminRight(name) }

// AdminToken authenticates operators and their tools at the admin API. The state has only the hash of its secret.
type AdminToken struct {
	Name    string
	Hash    [32]byte // SHA-256 of its secret
	Right   AdminRight
	At      int64 // creation time, Unix milliseconds by the creator's clock
	Expires int64 // Unix milliseconds, compared with the serving node's clock; 0 for never
}

// The limits of admin tokens.
const (
	MaxAdminTokens    = 1000
	MaxAdminTokenName = 64 // bytes
)

// AdminTokens are the cluster's admin tokens. While one exists, even an expired one, every request
// to the admin API needs a token.
type AdminTokens struct {
	// Rev counts the changes of the tokens.
	Rev    uint64
	byName map[string]AdminToken
	ended  []endedLogin // replaced, never changed in place
}

// AdminTokens returns the cluster's admin tokens.
func (s *State) AdminTokens() *AdminTokens { return &s.adminTokens }

// Any reports whether there are any admin tokens.
func (t *AdminTokens) Any() bool { return len(t.byName) > 0 }

// Token returns the admin token of a name.
func (t *AdminTokens) Token(name string) (AdminToken, bool) {
	k, ok := t.byName[name]
	return k, ok
}

// List returns the admin tokens by name.
func (t *AdminTokens) List() []AdminToken { return sortedValues(t.byName) }

// manageableWithout reports whether tokens could still be made and revoked without the named one: either a
// token with all rights and no expiry remains, or no token remains and the API is open.
func (t *AdminTokens) manageableWithout(without string) bool {
	for name, k := range t.byName {
		if name != without && k.Right == AdminAll && k.Expires == 0 {
			return true
		}
	}
	isLast := len(t.byName) == 1 && without != ""
	return len(t.byName) == 0 || isLast
}

func (t *AdminTokens) clone() AdminTokens {
	return AdminTokens{Rev: t.Rev, byName: maps.Clone(t.byName), ended: t.ended}
}

func (t *AdminTokens) wire(x codec) {
	x.uint(&t.Rev)
	for k := range x.counted(t.List(), 36) {
		k.wire(x)
		x.put(t.byName, k.Name, k)
	}
}

func (k *AdminToken) wire(x codec) {
	x.string(&k.Name)
	x.hash(&k.Hash)
	x.byte(&k.Right)
	x.int(&k.At)
	x.int(&k.Expires)
}

// PutAdminToken adds an admin token.
//
// Guard: the name is unused, and Rev equals AdminTokens.Rev, so that a late repeat can't bring back a revoked token.
// The first token must have all rights and no expiry, or else nobody could make another token.
type PutAdminToken struct {
	Rev   uint64
	Token AdminToken
}

func (c *PutAdminToken) wire(x codec) {
	x.uint(&c.Rev)
	c.Token.wire(x)
}

func (c *PutAdminToken) apply(s *State) Result {
	t := &s.adminTokens
	k := c.Token
	had, known := t.byName[k.Name]
	canAlwaysManage := k.Right == AdminAll && k.Expires == 0
	switch {
	case k.Name == "" || len(k.Name) > MaxAdminTokenName:
		return refused("admin token name must be 1 to 64 bytes long")
	case k.Right < AdminRead || k.Right > AdminDeploy, k.Right == AdminDeploy && !s.hasRules(rulesFiles):
		// The text is part of the result, on which older nodes have to agree.
		return refused("invalid admin token right: must be \"read\", \"operator\" or \"admin\"")
	case known && had == k:
		return Result{Code: Old, Version: t.Rev}
	case known:
		return Result{
			Code: Conflict, Version: t.Rev, Msg: "an admin token with that name already exists; revoke it first",
		}
	case c.Rev != t.Rev:
		return Result{Code: Conflict, Version: t.Rev, Msg: "the admin tokens were modified concurrently; try again"}
	case !t.Any() && !canAlwaysManage:
		return refused(
			"the first admin token must have the admin right and no expiry, so that you can always manage tokens")
	case len(t.byName) >= MaxAdminTokens:
		return refused("limit of 1000 admin tokens reached; revoke some")
	}
	t.byName[k.Name] = k
	t.Rev++
	return Result{Version: t.Rev}
}

// DropAdminToken revokes an admin token.
//
// Guard: name and hash match a known token. If other tokens remain, one of them has all rights and
// doesn't expire.
type DropAdminToken struct {
	Name string
	Hash [32]byte
}

func (c *DropAdminToken) wire(x codec) {
	x.string(&c.Name)
	x.hash(&c.Hash)
}

func (c *DropAdminToken) apply(s *State) Result {
	t := &s.adminTokens
	k, ok := t.byName[c.Name]
	switch {
	case !ok || k.Hash != c.Hash:
		return Result{Code: Old, Version: t.Rev, Msg: "admin token not found"}
	case !t.manageableWithout(c.Name):
		return refused("can't revoke the last admin token that has the admin right and no expiry; " +
			"first create another such token, or revoke all other tokens")
	}
	delete(t.byName, c.Name)
	t.Rev++
	return Result{Version: t.Rev}
}
