package fsm

import (
	"maps"
	"slices"
)

// AdminRight says what the holder of an admin token may do at the admin API. Each right includes
// the ones before it.
type AdminRight uint8

// The rights of an admin token.
const (
	// AdminRead lets its holder read everything but secrets.
	AdminRead AdminRight = iota + 1
	// AdminOperate lets its holder run the cluster, too: move, drain, configure.
	AdminOperate
	// AdminAll lets its holder do everything: hand out and change secrets, and permanently change
	// the cluster's membership.
	AdminAll
)

// adminRightNames are the names of the rights, as operators write them.
var adminRightNames = [...]string{AdminRead: "read", AdminOperate: "operator", AdminAll: "admin"}

// String returns the right's name.
func (r AdminRight) String() string {
	if int(r) < len(adminRightNames) {
		return adminRightNames[r]
	}
	return "unknown"
}

// Covers reports whether r includes want.
func (r AdminRight) Covers(want AdminRight) bool { return r >= want }

// ParseAdminRight reads what String writes.
func ParseAdminRight(name string) (AdminRight, bool) {
	i := slices.Index(adminRightNames[:], name)
	if i <= 0 {
		return 0, false
	}
	return AdminRight(i), true //nolint:gosec // one of three
}

// AdminToken authenticates operators and their tools at the admin API. The state has only its hash.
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
	// Rev counts their changes.
	Rev    uint64
	byName map[string]AdminToken
}

// AdminTokens returns the cluster's admin tokens.
func (s *State) AdminTokens() *AdminTokens { return &s.adminTokens }

// Any reports whether there are any.
func (t *AdminTokens) Any() bool { return len(t.byName) > 0 }

// Token returns the admin token of a name.
func (t *AdminTokens) Token(name string) (AdminToken, bool) {
	k, ok := t.byName[name]
	return k, ok
}

// List returns the admin tokens by name.
func (t *AdminTokens) List() []AdminToken { return sortedValues(t.byName) }

// keysLeft reports whether tokens could still be made and revoked without the named one: either a
// token with all rights and no expiry remains, or no token remains and the API is open.
func (t *AdminTokens) keysLeft(without string) bool {
	for name, k := range t.byName {
		if name != without && k.Right == AdminAll && k.Expires == 0 {
			return true
		}
	}
	return len(t.byName) == 0 || len(t.byName) == 1 && without != ""
}

func (t *AdminTokens) clone() AdminTokens {
	return AdminTokens{Rev: t.Rev, byName: maps.Clone(t.byName)}
}

func (t *AdminTokens) encode(w *writer) {
	w.uint(t.Rev)
	w.uint(uint64(len(t.byName)))
	for _, k := range t.List() {
		k.encode(w)
	}
}

func (t *AdminTokens) decode(r *reader) {
	t.Rev = r.uint()
	for range r.count(36) {
		var k AdminToken
		k.decode(r)
		t.byName[k.Name] = k
	}
}

func (k *AdminToken) encode(w *writer) {
	w.string(k.Name)
	w.bytes(k.Hash[:])
	w.byte(byte(k.Right))
	w.int(k.At)
	w.int(k.Expires)
}

func (k *AdminToken) decode(r *reader) {
	k.Name = r.string()
	r.hash(&k.Hash)
	k.Right, k.At, k.Expires = AdminRight(r.byte()), r.int(), r.int()
}

// PutAdminToken makes an admin token known.
//
// Guard: Rev is the admin tokens' revision, so that a late repeat can't bring back a revoked token,
// and the name is unused. The first token has all rights and doesn't expire, or nobody could make
// another.
type PutAdminToken struct {
	Rev   uint64
	Token AdminToken
}

// Kind implements Command.
func (*PutAdminToken) Kind() Kind { return KindPutAdminToken }

func (c *PutAdminToken) encode(w *writer) { w.uint(c.Rev); c.Token.encode(w) }
func (c *PutAdminToken) decode(r *reader) { c.Rev = r.uint(); c.Token.decode(r) }

func (c *PutAdminToken) apply(s *State) Result {
	t, k := &s.adminTokens, c.Token
	had, known := t.byName[k.Name]
	switch {
	case k.Name == "" || len(k.Name) > MaxAdminTokenName:
		return refused("an admin token's name has 1 to 64 bytes")
	case k.Right < AdminRead || k.Right > AdminAll:
		return refused("an admin token has one of the rights read, operator and admin")
	case known && had == k:
		return Result{Code: Old, Version: t.Rev}
	case known:
		return Result{Code: Conflict, Version: t.Rev, Msg: "there is an admin token of that name; revoke it first"}
	case c.Rev != t.Rev:
		return Result{Code: Conflict, Version: t.Rev, Msg: "another admin token came or went meanwhile; try again"}
	case !t.Any() && (k.Right != AdminAll || k.Expires != 0):
		return refused("the first admin token has the right admin and doesn't expire: from then on every request needs a token, and somebody must be able to make more")
	case len(t.byName) >= MaxAdminTokens:
		return refused("there are 1000 admin tokens; revoke some")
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

// Kind implements Command.
func (*DropAdminToken) Kind() Kind { return KindDropAdminToken }

func (c *DropAdminToken) encode(w *writer) { w.string(c.Name); w.bytes(c.Hash[:]) }
func (c *DropAdminToken) decode(r *reader) { c.Name = r.string(); r.hash(&c.Hash) }

func (c *DropAdminToken) apply(s *State) Result {
	t := &s.adminTokens
	k, ok := t.byName[c.Name]
	switch {
	case !ok || k.Hash != c.Hash:
		return Result{Code: Old, Version: t.Rev, Msg: "there is no such admin token"}
	case !t.keysLeft(c.Name):
		return refused("it is the last admin token that has all rights for good; revoke the others first, or make another")
	}
	delete(t.byName, c.Name)
	t.Rev++
	return Result{Version: t.Rev}
}
