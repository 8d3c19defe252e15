package fsm

// due is a key and its expiry time. The key shares its bytes with the item's.
type due struct {
	at  int64
	key string
}

// before orders by time, and then by key.
func (d due) before(o due) bool {
	if d.at != o.at {
		return d.at < o.at
	}
	return d.key < o.key
}

// MaxExpire bounds the keys that one Expire removes, so that a mass expiry doesn't block the
// commands behind it.
const MaxExpire = 1000

// Expire removes the expired keys of a bot's key-value store.
//
// Guard: none. Now is read from the leader's clock. So a key may outlive its time by the interval between two Expire
// commands, plus the clock skew between the key's writer and the leader.
type Expire struct {
	Bot string
	Now int64 // Unix milliseconds
}

func (c *Expire) wire(x codec) {
	x.string(&c.Bot)
	x.int(&c.Now)
}

func (c *Expire) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	for range MaxExpire {
		first, ok := b.kv.expiry.Min()
		if !ok || first.at > c.Now {
			break
		}
		b.kv.rev++
		b.kv.drop(first.key)
	}
	return Result{}
}

// NextExpiry returns when the next key expires, Unix milliseconds.
func (kv *kv) NextExpiry() (at int64, ok bool) {
	first, ok := kv.expiry.Min()
	return first.at, ok
}
