package drafts

import (
	"fmt"
	"strconv"
	"time"

	"github.com/botnode/botnode/fsm"
)

// item is what a key holds, committed or not.
type item struct {
	value   []byte
	expires int64 // Unix milliseconds, 0 for never
	exists  bool
}

// live reports whether the item exists and hasn't expired.
func (i item) live(now time.Time) bool {
	if !i.exists {
		return false
	}
	return i.expires == 0 || i.expires > now.UnixMilli()
}

// observed is an item that a handler was shown, and whether it was live then.
type observed struct {
	item
	live bool
}

func itemOf(b *fsm.Bot, key string) (it item, version uint64) {
	i := b.KVRead(key)
	return itemFrom(key, i), i.Version
}

func itemFrom(key string, i fsm.KVItem) item {
	return item{value: i.Value, expires: expiry(key, i.Expires), exists: i.Version > 0}
}

// expiry returns when a key expires, or 0 for never. A timer's key fires instead of expiring.
func expiry(key string, at int64) int64 {
	if fsm.IsTimer(key) {
		return 0
	}
	return at
}

// number reads a decimal number; nil is 0.
func number(value []byte) (int64, error) {
	if value == nil {
		return 0, nil
	}
	n, err := strconv.ParseInt(string(value), 10, 64)
	if err != nil {
		return 0, errNotInteger
	}
	return n, nil
}

// sumOf returns a + b, and whether the sum fits into 64 bits.
func sumOf(a, b int64) (sum int64, ok bool) {
	sum = a + b
	return sum, (sum > a) == (b > 0) || b == 0
}

// plus adds to a decimal number.
func plus(key string, value []byte, delta int64) ([]byte, error) {
	n, err := number(value)
	if err != nil {
		return nil, fmt.Errorf("key %q: %w", key, err)
	}
	sum, ok := sumOf(n, delta)
	if !ok {
		return nil, fmt.Errorf("key %q: %w", key, errOverflow)
	}
	return strconv.AppendInt(nil, sum, 10), nil
}
