// Package cacheview reads a bot's caches as the node has them, and decodes what it finds into disgo's types. Its
// iterators read in pages, so no lock is held while a loop's body runs.
package cacheview

import (
	"encoding/json"
	"errors"
	"fmt"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
)

// Reader runs a function on the caches while they can't change.
type Reader func(func(*cache.Cache)) error

var (
	// ErrNotCached is returned for an object that the cache doesn't have.
	ErrNotCached = errors.New("botnode: not in the cache")
	// ErrCacheOff is returned for objects of a kind that the bot is configured not to cache.
	ErrCacheOff = fmt.Errorf("%w: this cache is disabled in the bot's configuration", ErrNotCached)
)

// CheckEnabled returns ErrCacheOff if a kind isn't cached. Users are cached only with the members that
// refer to them.
func CheckEnabled(c *cache.Cache, kind cache.Kind) error {
	_, on := c.Count(kind)
	if on && kind == cache.Users {
		_, on = c.Count(cache.Members)
	}
	if !on {
		return fmt.Errorf("%w (%s)", ErrCacheOff, kind)
	}
	return nil
}

// Find reads the JSON of one object.
func (read Reader) Find(kind cache.Kind, query func(*cache.Cache) ([]byte, bool)) (raw []byte, err error) {
	var absent error
	err = read(func(c *cache.Cache) {
		var ok bool
		if raw, ok = query(c); ok {
			return
		}
		absent = CheckEnabled(c, kind)
		if absent == nil {
			absent = ErrNotCached
		}
	})
	if err == nil {
		err = absent
	}
	return raw, err
}

// Compute runs a function that reads several objects. The caches can't change meanwhile, so the objects are consistent.
func Compute[T any](read Reader, f func(*cache.Cache) (T, error)) (out T, err error) {
	if readErr := read(func(c *cache.Cache) { out, err = f(c) }); readErr != nil {
		return out, readErr
	}
	return out, err
}

// Object reads and decodes one object that is cached as Discord sends it.
func Object[T any](read Reader, kind cache.Kind, group, id snowflake.ID) (T, error) {
	var out T
	raw, err := read.Find(kind, func(c *cache.Cache) ([]byte, bool) {
		return c.Object(kind, cache.Ref{Group: discord.Snowflake(group), ID: discord.Snowflake(id)})
	})
	if err == nil {
		err = Decode(kind, raw, &out)
	}
	return out, err
}

// Decode decodes an object. If disgo can't decode it, the error doesn't quote the object.
func Decode(kind cache.Kind, raw []byte, into any) error {
	if json.Unmarshal(raw, into) != nil {
		return fmt.Errorf("botnode: can't decode an object in the %s cache as %T; use Cache.Raw to get its JSON",
			kind, into)
	}
	return nil
}

// Channel decodes a channel, whose JSON leaves the guild out.
func Channel(guild snowflake.ID, raw []byte) (dgo.GuildChannel, error) {
	var out dgo.UnmarshalChannel
	if err := Decode(cache.Channels, raw, &out); err != nil {
		return nil, err
	}
	ch, ok := out.Channel.(dgo.GuildChannel)
	if !ok {
		return nil, fmt.Errorf("botnode: cached channel of type %T is not a guild channel", out.Channel)
	}
	return dgo.ApplyGuildIDToChannel(ch, guild), nil
}

// Member decodes a member from raw and its user from about. The two are cached separately, and about may be nil.
func Member(guild, user snowflake.ID, raw, about []byte) (m dgo.Member, err error) {
	if err := Decode(cache.Members, raw, &m); err != nil {
		return m, err
	}
	m.GuildID = guild
	m.User.ID = user
	if about != nil {
		err = Decode(cache.Users, about, &m.User)
	}
	return m, err
}
