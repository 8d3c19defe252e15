package fsm

import "strings"

// Rights say what the holder of a client key may do at the proxy.
type Rights uint8

// The rights of a client key.
const (
	// RightEvents lets a client open gateway sessions.
	RightEvents Rights = 1 << iota
	// RightREST lets a client send any request.
	RightREST
	// RightRead lets a client send requests that change nothing: GET and HEAD.
	RightRead
	// RightCatchUp gives a client's new session the events that its last session missed, and lets `botnode run` use the
	// key.
	RightCatchUp
	// RightDefer has the nodes defer the bot's interactions that no client answers in time.
	RightDefer

	allRights = RightEvents | RightREST | RightRead | RightCatchUp | RightDefer
)

// rightNames are the names of the rights, as operators write them.
var rightNames = []struct {
	name  string
	right Rights
}{{"events", RightEvents}, {"rest", RightREST}, {"read", RightRead}, {"catchup", RightCatchUp}, {"defer", RightDefer}}

// Has reports whether all of want are among the rights.
func (r Rights) Has(want Rights) bool { return r&want == want }

// String names the rights, with commas between.
func (r Rights) String() string {
	var names []string
	for _, n := range rightNames {
		if r.Has(n.right) {
			names = append(names, n.name)
		}
	}
	return strings.Join(names, ",")
}

// ParseRights reads what String writes; an unknown name is reported with ok false.
func ParseRights(s string) (r Rights, ok bool) {
next:
	for word := range strings.SplitSeq(s, ",") {
		for _, n := range rightNames {
			if strings.TrimSpace(word) == n.name {
				r |= n.right
				continue next
			}
		}
		return 0, false
	}
	return r, true
}

// ClientKey is what clients of the proxy present instead of the bot's token. The state has only its
// hash.
type ClientKey struct {
	Name   string
	Hash   [32]byte // SHA-256 of the key
	Rights Rights
	At     int64 // creation time, Unix milliseconds by the creator's clock
}

// The limits of client keys.
const (
	MaxClientKeys    = 1000 // per bot
	MaxClientKeyName = 64   // bytes
)

// PutClientKey adds a client key, or changes its rights. If the key lacks RightEvents, the sessions that were opened
// with it end.
//
// Guard: the bot exists, and no other key has the name or the hash. A new key's At must be above the At of the last
// dropped key with the same name, so that a late repeat can't bring the dropped key back.
type PutClientKey struct {
	Bot string
	Key ClientKey
}

func (c *PutClientKey) wire(x codec) {
	x.string(&c.Bot)
	c.Key.wire(x)
}

func (k *ClientKey) wire(x codec) {
	x.string(&k.Name)
	x.hash(&k.Hash)
	x.byte(&k.Rights)
	x.int(&k.At)
}

func (c *PutClientKey) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	k := c.Key
	switch had, ok := b.clients.keys[k.Name]; {
	case len(k.Name) == 0 || len(k.Name) > MaxClientKeyName:
		return refused("client key name must be 1 to 64 bytes long")
	case !s.allowsRights(k.Rights):
		return refused("a client key needs one or more of these rights: events, rest, read, catchup")
	case ok && had.Hash != k.Hash:
		return Result{Code: Conflict, Msg: "a client key with that name already exists; revoke it first"}
	case !ok && k.At <= b.clients.dropped[k.Name]:
		return Result{Code: Old, Msg: "the client key was not created: " +
			"a key with that name was revoked while the request was in progress"}
	case !ok && len(b.clients.keys) >= MaxClientKeys:
		return refused("limit of 1000 client keys per bot reached; revoke some")
	}
	if other, ok := b.ClientKeyOf(k.Hash); ok && other.Name != k.Name {
		return Result{Code: Conflict, Msg: "an identical client key already exists"}
	}
	b.clients.putKey(k)
	if !k.Rights.Has(RightEvents) && s.hasRules(rulesRightsEnd) {
		b.clients.drop(s, func(cs *ClientSession) bool { return cs.Key == k.Name })
	}
	if !k.Rights.Has(RightEvents | RightCatchUp) {
		b.dropKeyConsumers(k.Name)
	}
	return Result{}
}

// allowsRights reports whether a client key may have these rights: at least one, and only such as the rules in force
// know.
func (s *State) allowsRights(r Rights) bool {
	switch {
	case r == 0 || r&^allRights != 0:
		return false
	case r.Has(RightCatchUp) && !s.hasRules(rulesConsumers):
		return false
	case r.Has(RightDefer) && !s.hasRules(rulesDefer):
		return false
	}
	return true
}

// putKey stores a key and indexes it by hash.
func (c *clients) putKey(k ClientKey) {
	c.keys[k.Name] = k
	c.byHash[k.Hash] = k.Name
}

// DropClientKey revokes a client key and ends the sessions that were opened with
// it.
//
// Guard: name and hash match a known key, so a late repeat doesn't drop a newer key of that name.
type DropClientKey struct {
	Bot  string
	Name string
	Hash [32]byte
}

func (c *DropClientKey) wire(x codec) {
	x.string(&c.Bot)
	x.string(&c.Name)
	x.hash(&c.Hash)
}

func (c *DropClientKey) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	k, ok := b.clients.keys[c.Name]
	if !ok || k.Hash != c.Hash {
		return Result{Code: Old, Msg: "client key not found"}
	}
	delete(b.clients.keys, c.Name)
	delete(b.clients.byHash, c.Hash)
	b.clients.dropped[c.Name] = max(k.At, b.clients.dropped[c.Name])
	b.clients.trimDropped()
	b.clients.drop(s, func(cs *ClientSession) bool { return cs.Key == c.Name })
	b.dropKeyConsumers(c.Name)
	if len(b.clients.keys) == 0 {
		b.interactions = newInteractions() // no client is left to answer the interactions
	}
	return Result{}
}

// trimDropped bounds the record of dropped names by forgetting the oldest.
func (c *clients) trimDropped() {
	for len(c.dropped) > MaxClientKeys {
		oldest := ""
		for _, name := range sortedNames(c.dropped) {
			if oldest == "" || c.dropped[name] < c.dropped[oldest] {
				oldest = name
			}
		}
		delete(c.dropped, oldest)
	}
}

// ClientKeys returns the client keys of a bot by name.
func (c *clients) ClientKeys() []ClientKey { return sortedValues(c.keys) }

// ClientKeyOf returns the client key with a hash. The lookup's timing reveals nothing of the key,
// since an attacker can't choose a hash.
func (c *clients) ClientKeyOf(hash [32]byte) (ClientKey, bool) {
	name, ok := c.byHash[hash]
	if !ok {
		return ClientKey{}, false
	}
	return c.keys[name], true
}

// AnyClientKey reports whether any of the bot's client keys has all rights in want.
func (c *clients) AnyClientKey(want Rights) bool {
	for _, k := range c.keys {
		if k.Rights.Has(want) {
			return true
		}
	}
	return false
}

// ClientKeyNamed returns the client key of a name.
func (c *clients) ClientKeyNamed(name string) (ClientKey, bool) {
	k, ok := c.keys[name]
	return k, ok
}

// NextClientKeyAt returns the lowest At that a new key with this name may have. That is above the At of the last
// revoked key with the name, whatever the clocks say.
func (c *clients) NextClientKeyAt(name string) int64 { return c.dropped[name] + 1 }
