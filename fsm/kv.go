package fsm

import (
	"math"
	"strconv"
)

// Limits of the key-value store, in bytes.
const (
	MaxKey   = 512
	MaxValue = 256 << 10
)

// KVItem is a value and its version. Values are immutable.
type KVItem struct {
	Value   []byte
	Version uint64 // rises with every write of any key, so a recreated key has a new version
	// Expires is when the key expires, Unix milliseconds by its writer's clock; 0 for never. The
	// key stays until the leader's next Expire.
	Expires int64
}

// kv is a bot's replicated key-value store.
type kv struct {
	items  tree[string, KVItem]
	rev    uint64 // the last version assigned
	bytes  int64
	recent []kvRequest // answers to recent requests, for repeats
	digest Digest
	expiry dueIndex // items that expire; derived from items, like timers
	timers timerIndexes

	rankings  map[string]Ranking // by name; derived from items
	deletions []deletion
}

// kvRequest remembers the answer to a request, so that a repeat gets the same answer. So a write isn't applied twice,
// and a write that was answered with a conflict isn't applied later.
type kvRequest struct {
	id       uint64
	version  uint64
	conflict bool
	refused  bool // the key held no number to add to
}

func (r kvRequest) result() Result {
	if r.conflict {
		return Result{Code: Conflict, Version: r.version, Msg: "the key's current version isn't the expected one"}
	}
	if r.refused {
		return notAddable
	}
	return Result{Version: r.version}
}

// maxRecent bounds the remembered answers. A repeat is recognized if it comes within maxRecent/2
// other writes.
const maxRecent = 1024

func newKVStore() kv {
	return kv{
		items: newTree[string, KVItem](), expiry: newDueIndex(), timers: timerIndexes{of: make(map[string]dueIndex)},
		rankings: make(map[string]Ranking),
	}
}

// allowed answers OK if all of the changes can be made.
func (kv *kv) allowed(changes []KVChange) Result {
	for _, ch := range changes {
		if len(ch.Key) == 0 || len(ch.Key) > MaxKey || len(ch.Value) > MaxValue {
			return notAllowed
		}
		if ch.DeletePrefix && !DeletablePrefix(ch.Key) {
			return notDeletable
		}
		if ch.Add != 0 {
			if _, ok := kv.sum(ch); !ok {
				return notAddable
			}
		}
	}
	return Result{}
}

// sum returns what a key holds after an addition. ok is false if the key holds no integer, or the sum would overflow.
func (kv *kv) sum(ch KVChange) (sum int64, ok bool) {
	item, there := kv.KVGet(ch.Key)
	if there {
		var err error
		if sum, err = strconv.ParseInt(string(item.Value), 10, 64); err != nil {
			return 0, false
		}
	}
	overflows := ch.Add > 0 && sum > math.MaxInt64-ch.Add
	underflows := ch.Add < 0 && sum < math.MinInt64-ch.Add
	if overflows || underflows {
		return 0, false
	}
	return sum + ch.Add, true
}

var (
	notAllowed = refused("key must be 1 to 512 bytes long, and value at most 256 KiB")
	notAddable = refused("can't increment the key: its value is not an integer, or the sum would overflow")

	notDeletable = refused("can't delete keys with this prefix: " +
		"it either is reserved for botnode or covers only part of a ranking (leaderboard)")
)

// readsCurrent reports whether every read is still current. If not, it returns a stale key.
func (b *Bot) readsCurrent(reads []KVRead) (key string, ok bool) {
	for _, rd := range reads {
		if b.KVRead(rd.Key).Version != rd.Version {
			return rd.Key, false
		}
	}
	return "", true
}

// write applies changes that kv.allowed has accepted.
func (kv *kv) write(changes []KVChange) {
	for _, ch := range changes {
		kv.rev++
		if ch.DeletePrefix {
			kv.deletePrefix(ch.Key)
			continue
		}
		if ch.Add != 0 && !ch.Delete {
			n, ok := kv.sum(ch)
			if !ok {
				continue // two additions in one command overflow together
			}
			if item, _ := kv.KVGet(ch.Key); ch.Expires == 0 {
				ch.Expires = item.Expires
			}
			ch.Value = strconv.AppendInt(nil, n, 10)
		}
		kv.drop(ch.Key)
		if !ch.Delete {
			kv.put(ch.Key, KVItem{Value: append([]byte(nil), ch.Value...), Version: kv.rev, Expires: ch.expires()})
		}
	}
}

// put adds a key that is absent.
func (kv *kv) put(key string, item KVItem) {
	kv.items.Set(key, item)
	kv.rank(key, item)
	kv.digest.add(kvDigest(key, item))
	kv.bytes += int64(len(key) + len(item.Value))
	if function, _, timer := splitTimer(key); item.Expires > 0 && timer {
		kv.timers.set(function, key, item.Expires)
	} else if item.Expires > 0 {
		kv.expiry.Set(due{item.Expires, key})
	}
}

// drop removes a key, if it is there.
func (kv *kv) drop(key string) {
	old, had := kv.items.Delete(key)
	if !had {
		return
	}
	kv.unrank(key, old)
	kv.digest.sub(kvDigest(key, old))
	kv.bytes -= int64(len(key) + len(old.Value))
	if function, _, timer := splitTimer(key); old.Expires > 0 && timer {
		kv.timers.unset(function, key, old.Expires)
	} else if old.Expires > 0 {
		kv.expiry.Delete(due{old.Expires, key})
	}
}

// KVWrite is a write to the key-value store from outside of a handler.
//
// Guard: if Conditional is set, the key has the version IfVersion. If Lock is set, that lock is held with Fence. ID is
// the request's random number, and not 0. A repeat with the same ID gets the same answer as the first request.
type KVWrite struct {
	Bot         string
	ID          uint64
	Conditional bool
	IfVersion   uint64
	Change      KVChange
	Lock        string
	Fence       uint64
	// Also is written together with Change, under the same guard. It needs RulesWriteAlso.
	Also []KVChange
}

func (c *KVWrite) changes() []KVChange { return append([]KVChange{c.Change}, c.Also...) }

func (c *KVWrite) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.ID)
	x.bool(&c.Conditional)
	x.uint(&c.IfVersion)
	changes := c.changes()
	wireChanges(x, &changes)
	x.require(len(changes) > 0, "a key-value write must have a key")
	if x.isReading() && len(changes) > 0 {
		c.Change = changes[0]
		c.Also = append([]KVChange(nil), changes[1:]...)
	}
	x.string(&c.Lock)
	x.uint(&c.Fence)
}

func (c *KVWrite) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	if len(c.Also) > 0 && !s.hasRules(RulesWriteAlso) {
		return needsRules(RulesWriteAlso)
	}
	changes := c.changes()
	if res, settled := b.kv.admit(c.ID, changes); settled {
		return res
	}
	lock, held := b.locks[c.Lock]
	holdsLock := held && lock.Fence == c.Fence
	if c.Lock != "" && !holdsLock {
		return Result{Code: Fenced, Msg: "the writer no longer holds the lock " + c.Lock}
	}
	req := kvRequest{id: c.ID}
	item, _ := b.KVGet(c.Change.Key)
	if c.IfVersion&firedBit != 0 && s.hasRules(RulesFiredVersion) {
		item = b.KVRead(c.Change.Key)
	}
	if c.Conditional && item.Version != c.IfVersion {
		req.version = item.Version
		req.conflict = true
	} else {
		b.kv.write(changes)
		req.version = b.kv.rev
		b.applyTimerWrites(s, changes)
	}
	b.kv.remember(req)
	return req.result()
}

// admit checks a request from outside of a handler. If the request is a repeat or is refused, settled is true, and res
// is the answer.
func (kv *kv) admit(id uint64, changes []KVChange) (res Result, settled bool) {
	if id == 0 {
		return refused("a key-value write requires a request id"), true
	}
	for _, r := range kv.recent {
		if r.id == id {
			return r.result(), true
		}
	}
	res = kv.allowed(changes)
	if res == notAddable { // a late repeat must not succeed when the key holds a number by then
		kv.remember(kvRequest{id: id, refused: true})
	}
	return res, res.Code != OK
}

// remember records the answer to a request. When the list is full, its older half is dropped.
func (kv *kv) remember(r kvRequest) {
	if len(kv.recent) >= maxRecent {
		kv.recent = append(kv.recent[:0:0], kv.recent[maxRecent/2:]...)
	}
	kv.recent = append(kv.recent, r)
}

// What a change removes, as it is encoded.
const (
	removesNothing byte = iota
	removesKey
	removesPrefix
)

func (ch *KVChange) removal() byte {
	switch {
	case ch.DeletePrefix:
		return removesPrefix
	case ch.Delete:
		return removesKey
	}
	return removesNothing
}

func wireChanges(x codec, changes *[]KVChange) {
	for ch := range x.list(changes, 5) {
		x.string(&ch.Key)
		removal := ch.removal()
		x.byte(&removal)
		x.require(removal <= removesPrefix, "unknown key-value operation")
		if x.isReading() {
			ch.Delete = removal == removesKey
			ch.DeletePrefix = removal == removesPrefix
		}
		x.bytes(&ch.Value)
		x.int(&ch.Expires)
		x.int(&ch.Add)
	}
}
