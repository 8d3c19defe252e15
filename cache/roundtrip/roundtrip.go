// Package roundtrip (not public API) compares the GUILD_CREATE that a node rebuilds from its cache with the one that
// Discord sends, field by field. The tests and `botnode doctor discord` judge by it.
package roundtrip

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// Difference is a place at which a rebuilt guild differs from Discord's.
type Difference struct {
	// Field is a path such as "stickers[].guild_id". It has only the names of fields, and no ids or other values.
	Field string
	// Sent and Rebuilt are JSON values. One of them is empty if that guild lacks the field or the object.
	Sent, Rebuilt string
}

// NewCache returns an empty cache that keeps all parts of a guild, under the newest rules.
func NewCache() *cache.Cache { return cache.NewFresh(cache.GuildPolicies()) }

// Rebuild returns a cached guild's GUILD_CREATE with all that the cache has of it.
func Rebuild(c *cache.Cache, guild discord.Snowflake) []byte {
	return c.AppendGuildCreate(nil, guild, cache.GuildView{Members: cache.AllMembers, Presences: true})
}

// Check stores the d of a GUILD_CREATE in a new cache, rebuilds it, and returns the differences that aren't allowed.
func Check(sent []byte) ([]Difference, error) {
	c := NewCache()
	c.Apply(0, 1, discord.EventGuildCreate, sent)
	return Compare(sent, Rebuild(c, discord.Snowflake(jsonscan.ID(jsonscan.Get(sent, "id")))), Stored)
}

// Compare returns the differences between two versions of a GUILD_CREATE's d that aren't allowed for such a cache.
func Compare(sent, rebuilt []byte, history History) ([]Difference, error) {
	sentGuild, err := decode(sent)
	if err != nil {
		return nil, fmt.Errorf("can't decode the guild that was sent: %w", err)
	}
	rebuiltGuild, err := decode(rebuilt)
	if err != nil {
		return nil, fmt.Errorf("can't decode the rebuilt guild: %w", err)
	}
	var c comparison
	c.objects("", sentGuild, rebuiltGuild)
	return slices.DeleteFunc(c.found, func(d Difference) bool { return isAllowed(d, history) }), nil
}

func decode(d []byte) (guild map[string]any, err error) {
	decoder := json.NewDecoder(bytes.NewReader(d))
	decoder.UseNumber() // a float would hide a change in the last digits of an id
	err = decoder.Decode(&guild)
	return guild, err
}

// comparison collects differences.
type comparison struct{ found []Difference }

// absent stands for a field or an object that one side lacks.
type absent struct{}

func (c *comparison) values(path string, sent, rebuilt any) {
	switch sent := sent.(type) {
	case map[string]any:
		if rebuilt, isObject := rebuilt.(map[string]any); isObject {
			c.objects(path+".", sent, rebuilt)
			return
		}
	case []any:
		idPath, isCached := cachedLists[path]
		if rebuilt, isList := rebuilt.([]any); isList && isCached {
			c.lists(path+"[]", idPath, sent, rebuilt)
			return
		}
	}
	if d := (Difference{Field: path, Sent: encode(sent), Rebuilt: encode(rebuilt)}); d.Sent != d.Rebuilt {
		c.found = append(c.found, d)
	}
}

func (c *comparison) objects(prefix string, sent, rebuilt map[string]any) {
	c.byKey(sent, rebuilt, func(name string) string {
		if strings.Trim(name, "0123456789") == "" { // the object is a map, whose keys are values
			return prefix + "*"
		}
		return prefix + name
	})
}

// lists compares the objects that have the same id. Discord lists a member twice if it has two reasons to, and then the
// last one counts, as it does for libraries.
func (c *comparison) lists(path string, idPath []string, sent, rebuilt []any) {
	rebuiltByID := byID(rebuilt, idPath)
	if len(rebuiltByID) < len(rebuilt) {
		c.found = append(c.found, Difference{Field: path, Rebuilt: `"an object is listed twice"`})
	}
	c.byKey(byID(sent, idPath), rebuiltByID, func(string) string { return path })
}

// byKey compares the values that have the same key.
func (c *comparison) byKey(sent, rebuilt map[string]any, pathOf func(key string) string) {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(sent)), maps.Keys(rebuilt))
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		c.values(pathOf(key), valueAt(sent, key), valueAt(rebuilt, key))
	}
}

// cachedLists has the lists whose objects the cache keeps one by one, with the path to an object's id. The order of
// these lists means nothing, and isn't kept.
var cachedLists = map[string][]string{
	"channels": {"id"}, "threads": {"id"}, "roles": {"id"}, "emojis": {"id"}, "stickers": {"id"},
	"stage_instances": {"id"}, "guild_scheduled_events": {"id"}, "soundboard_sounds": {"sound_id"},
	"voice_states": {"user_id"}, "members": {"user", "id"}, "presences": {"user", "id"},
}

func byID(list []any, idPath []string) map[string]any {
	objects := make(map[string]any, len(list))
	for _, object := range list {
		id := object
		for _, name := range idPath {
			fields, _ := id.(map[string]any)
			id = valueAt(fields, name)
		}
		objects[encode(id)] = object
	}
	return objects
}

func valueAt(object map[string]any, key string) any {
	if value, has := object[key]; has {
		return value
	}
	return absent{}
}

func encode(value any) string {
	if _, isAbsent := value.(absent); isAbsent {
		return ""
	}
	text, _ := json.Marshal(value) // it was decoded from JSON
	return string(text)
}
