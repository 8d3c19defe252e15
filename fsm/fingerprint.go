package fsm

import (
	"github.com/zeebo/xxh3"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// fingerprintFields lists the fields that identify an event across two sessions. The rest of the payload may
// differ: a message's text depends on the intents, and a guild's contents on the time.
var fingerprintFields = map[string][]string{
	discord.EventMessageCreate:     {"id"},
	discord.EventMessageUpdate:     {"id", "edited_timestamp", "pinned"},
	discord.EventInteractionCreate: {"id"},
	discord.EventGuildCreate:       {"id"},
}

// Fingerprint returns a hash that is equal when two sessions deliver the same event, in whatever order Discord writes
// an object's members. The effects of commands depend on the hash, so changing it needs new rules.
func (e *Event) Fingerprint() uint64 {
	kind := xxh3.HashString(e.Type)
	if e.Deep {
		return xxh3.HashSeed(e.Raw, kind)
	}
	fields, some := fingerprintFields[e.Type]
	if !some {
		return hashJSON(e.Raw, kind)
	}
	for _, name := range fields {
		kind = hashJSON(jsonscan.Get(e.Raw, name), kind)
	}
	return kind
}

// hashJSON hashes a JSON value. The members of an object are added up, so that their order
// doesn't count.
func hashJSON(val []byte, seed uint64) uint64 {
	if len(val) == 0 {
		return seed + 1
	}
	switch val[0] {
	case '{':
		sum := seed + 3
		if jsonscan.Fields(val, func(key, val []byte) bool {
			sum += xxh3.HashSeed(key, hashJSON(val, seed))
			return true
		}) == nil {
			return sum
		}
	case '[':
		sum := seed
		if jsonscan.Elements(val, func(val []byte) bool {
			sum = hashJSON(val, sum)
			return true
		}) == nil {
			return sum + 2
		}
	}
	return xxh3.HashSeed(val, seed)
}
