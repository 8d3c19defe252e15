// Package cacheview reads a bot's caches as the node has them, and decodes what it finds into disgo's types. Its
// iterators read in pages, so no lock is held while a loop's body runs.
package cacheview

import (
	"errors"
	"fmt"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/author/payload"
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
		err = Decode(kind, group, raw, &out)
	}
	return out, err
}

// Decode decodes an object of a group, as cache.Ref names it. If disgo can't, the error doesn't quote the object.
func Decode(kind cache.Kind, group snowflake.ID, raw []byte, into any) error {
	if payload.Unmarshal(raw, into, group) != nil {
		return fmt.Errorf("botnode: can't decode an object in the %s cache as %T; use Cache.Raw to get its JSON",
			kind, into)
	}
	return nil
}

// Member decodes a member from raw and its user from about. The two are cached separately, and about may be nil.
func Member(guild, user snowflake.ID, raw, about []byte) (m dgo.Member, err error) {
	if err := Decode(cache.Members, guild, raw, &m); err != nil {
		return m, err
	}
	m.User.ID = user
	if about != nil {
		err = Decode(cache.Users, user, about, &m.User)
	}
	return m, err
}
