package fsm

import (
	"cmp"
	"maps"
	"slices"
)

// Trust is the replicated record of the nodes' certificates and their shared secret. It holds keys
// only in sealed form; the secret that opens them is on the nodes' own disks. It is empty in a
// cluster without TLS.
type Trust struct {
	// Rev counts the changes of the other fields.
	Rev uint64
	// Epoch numbers the secret and the authority that are in use. It is 0 without TLS.
	Epoch uint64
	// Next is the epoch that a rotation of the keys brings, or 0. Next comes into use once every member holds its
	// secret. The previous epoch is dropped once every member has a certificate from the new authority.
	Next uint64
	// Authorities are the trusted authorities, by epoch.
	Authorities []Authority
	// Secret is Next's secret, sealed under the previous one; empty without a rotation.
	Secret SealedSecret
	// Enrolments counts the admissions so far.
	Enrolments uint64
	members    map[string]Member
	tokens     map[string]JoinToken
}

// Authority signs nodes' certificates.
type Authority struct {
	Epoch uint64
	Cert  []byte // X.509, DER
	Key   []byte // sealed under the secret of Epoch
}

// SealedSecret is a version of the cluster's secret, sealed under the previous version.
type SealedSecret struct {
	Epoch, Under uint64
	Box          []byte
}

// Member is a node that has a certificate.
type Member struct {
	Enrolment uint64 // the number of its admission, which its certificates carry
	Holds     uint64 // the newest epoch whose secret it holds and whose authority it trusts
	Cert      uint64 // the epoch of the authority that signed its certificate
	NotAfter  int64  // expiry of its certificate, Unix seconds
}

// JoinToken lets a machine get a certificate. The state has only its hash.
type JoinToken struct {
	ID      string
	Hash    [32]byte // SHA-256 of its secret
	Expires int64    // Unix milliseconds, compared with the serving node's clock
	Used    uint64   // how many nodes were admitted with it
}

// The limits of what the cluster trusts.
const (
	MaxJoinTokens = 100
	maxMembers    = 1000
)

func newTrust() Trust {
	return Trust{members: make(map[string]Member), tokens: make(map[string]JoinToken)}
}

// Trust returns what the cluster agrees on about certificates and secrets. Its
// slices are never changed in place.
func (s *State) Trust() *Trust { return &s.trust }

// Member returns what is known of a node's certificate.
func (t *Trust) Member(id string) (Member, bool) {
	m, ok := t.members[id]
	return m, ok
}

// Members returns the ids of the nodes that have a certificate, sorted.
func (t *Trust) Members() []string { return sortedNames(t.members) }

// JoinTokens returns the join tokens by id.
func (t *Trust) JoinTokens() []JoinToken { return sortedValues(t.tokens) }

// JoinToken returns the join token of an id.
func (t *Trust) JoinToken(id string) (JoinToken, bool) {
	k, ok := t.tokens[id]
	return k, ok
}

// Revoked reports whether the certificates of a node's enrolment are revoked: the node was removed,
// or its id was admitted again. An enrolment that this state doesn't know yet is accepted: this
// node may lag, and need that peer to catch up.
func (t *Trust) Revoked(id string, enrolment uint64) bool {
	return enrolment <= t.Enrolments && t.members[id].Enrolment != enrolment
}

// Authority returns the authority in use; zero without TLS.
func (t *Trust) Authority() Authority {
	for _, a := range t.Authorities {
		if a.Epoch == t.Epoch {
			return a
		}
	}
	return Authority{}
}

// drop revokes all certificates of a node. It reports whether there were any.
func (t *Trust) drop(id string) bool {
	if _, ok := t.members[id]; !ok {
		return false
	}
	delete(t.members, id)
	t.changed()
	return true
}

// keep revokes all join tokens, and the certificates of all members but those in ids.
func (t *Trust) keep(ids []string) {
	if t.Rev == 0 {
		return
	}
	for _, id := range t.Members() {
		if !slices.Contains(ids, id) {
			t.drop(id)
		}
	}
	clear(t.tokens)
	t.changed()
}

// changed is called after every change. It raises Rev and advances a rotation as far as the members
// allow.
func (t *Trust) changed() {
	t.Rev++
	if t.Next == 0 {
		return
	}
	allHoldSecret := true
	allHaveCert := true
	for _, m := range t.members {
		allHoldSecret = allHoldSecret && m.Holds >= t.Next
		allHaveCert = allHaveCert && m.Cert >= t.Next
	}
	if allHoldSecret {
		t.Epoch = t.Next
	}
	if t.Epoch == t.Next && allHaveCert {
		t.Authorities = slices.DeleteFunc(slices.Clone(t.Authorities), func(a Authority) bool {
			return a.Epoch < t.Next
		})
		t.Secret = SealedSecret{}
		t.Next = 0
	}
}

// Transplant adapts s, the state of a backup, to the cluster into which it is restored. The parameter now is that
// cluster's current state. Transplant takes the certificates, secrets and tokens from the current state, and so drops
// what another cluster's secret has sealed. Positions, versions and the fences of locks continue above those of both
// states, so that no number that a client holds is reused.
func (s *State) Transplant(now *State) {
	for _, b := range s.botsAndRemoved() {
		b.Files.Unnamed.untie() // the backup's node may be gone, or belong to another cluster
		b.Files.BackedUp = nil
		if had := cmp.Or(now.bots[b.Name], now.removed[b.Name]); had != nil {
			b.LastPos = max(b.LastPos, had.LastPos)
			b.kv.rev = max(b.kv.rev, had.kv.rev)
			b.fence = max(b.fence, had.fence)
			b.Budget = cmp.Or(had.Budget, b.Budget) // session starts that were used since the backup stay used
			b.Files.BackedUp = had.Files.BackedUp
			b.Files.keepSavedOf(&had.Files)
			b.Files.keepUnnamedOf(&had.Files)
		}
	}
	s.trust = now.trust
	s.agreed = now.agreed
	erasedAt := max(s.backups.ErasedAt, now.backups.ErasedAt)
	s.backups = now.backups
	s.backups.ErasedAt = erasedAt
	s.raiseRules(now.Rules) // all nodes know these rules
	s.trust.members = maps.Clone(now.trust.members)
	s.trust.tokens = maps.Clone(now.trust.tokens)
	s.adminTokens = now.adminTokens.clone()
	s.botTokens = now.botTokens.clone()
}

// Standing holds the revisions of what Transplant takes from the current state. If it has changed between a Transplant
// and the restore, a key was replaced or a token revoked meanwhile.
type Standing struct{ Generation, Rules, Trust, AdminTokens, BotTokens uint64 }

// Standing returns the state's current revisions.
func (s *State) Standing() Standing {
	st := Standing{Generation: s.Generation, Rules: s.Rules, Trust: s.trust.Rev, AdminTokens: s.adminTokens.Rev}
	for _, t := range s.botTokens.byBot {
		st.BotTokens += t.Rev
	}
	return st
}

func (t *Trust) wire(x codec) {
	x.uint(&t.Rev)
	x.uint(&t.Epoch)
	x.uint(&t.Next)
	for a := range x.list(&t.Authorities, 3) {
		a.wire(x)
	}
	t.Secret.wire(x)
	x.uint(&t.Enrolments)
	for id, m := range x.entries(&t.members, 5) {
		x.string(id)
		x.uint(&m.Enrolment)
		x.uint(&m.Holds)
		x.uint(&m.Cert)
		x.int(&m.NotAfter)
	}
	for k := range x.counted(sortedValues(t.tokens), 35) {
		k.wire(x)
		x.uint(&k.Used)
		x.put(t.tokens, k.ID, k)
	}
}

func (a *Authority) wire(x codec) {
	x.uint(&a.Epoch)
	x.bytes(&a.Cert)
	x.bytes(&a.Key)
}

func (s *SealedSecret) wire(x codec) {
	x.uint(&s.Epoch)
	x.uint(&s.Under)
	x.bytes(&s.Box)
}

// wire leaves Used out, since a command can't set it.
func (k *JoinToken) wire(x codec) {
	x.string(&k.ID)
	x.hash(&k.Hash)
	x.int(&k.Expires)
}
