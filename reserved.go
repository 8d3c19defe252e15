package botnode

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/logthrottle"
)

// reservedPrefix begins the keys that botnode keeps in a bot's store.
const reservedPrefix = fsm.ReservedPrefix

// ownPrefixes are the prefixes below reservedPrefix that botnode uses. Any other key below reservedPrefix was stored by
// an operator, or by the program before the prefix was reserved.
var ownPrefixes = []string{
	"botnode/asked/", "botnode/commands/", limitsPrefix, oncePrefix, "botnode/timeline/", "botnode/timer/",
}

// ErrReservedKey is returned for a key that begins with "botnode/", where botnode keeps its timers and the like.
// Lists leave such keys out. See [Bot.UnreservedPrefixes].
var ErrReservedKey = errors.New(`botnode: keys that begin with "botnode/" are reserved`)

const reservedHint = "use another key, or add your keys' prefix to Bot.UnreservedPrefixes"

func hasAnyPrefix(key string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// reserved reports whether the program must not use a key. A nil Bot stands for botnode's own code, which may use every
// key.
func (b *Bot) reserved(key string) bool {
	return b != nil && strings.HasPrefix(key, reservedPrefix) && !hasAnyPrefix(key, b.UnreservedPrefixes)
}

// checkKey refuses a reserved key.
func (b *Bot) checkKey(key string) error {
	if b.reserved(key) {
		return fmt.Errorf("%w: %q: %s", ErrReservedKey, key, reservedHint)
	}
	return nil
}

// hides reports whether listings leave a key out. If a hidden key isn't one of botnode's own, it logs a warning, since
// the program may expect to find that key.
func (b *Bot) hides(key string) bool {
	if !b.reserved(key) {
		return false
	}
	if !hasAnyPrefix(key, ownPrefixes) {
		b.warnReserved("one of the bot's keys was left out of a store listing, "+
			"because it begins with the reserved prefix botnode/", key)
	}
	return true
}

// warnReserved logs the use of a reserved key by a method that can't return an error.
func (b *Bot) warnReserved(message, key string) {
	rt := b.rt.Load()
	at := logthrottle.Now()
	if rt == nil {
		return
	}
	rt.warnings.Add(message, func(times int) {
		rt.log().Warn(message, zap.String("code", "reserved_key"), zap.String("key", key),
			zap.String("hint", reservedHint), zap.Int("times", times), at)
	})
}
