package cacheview

import (
	"iter"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
)

// Page is how many objects an iterator reads per hold of the state machine's lock. That takes some
// tenths of a millisecond, during which no entry is applied.
const Page = 1000

// Item is an undecoded object. Its slices point into the cache.
type Item struct {
	Ref  cache.Ref
	Raw  []byte
	User []byte // a member's user
}

// Walk reads objects of a kind page by page, starting at from, while in returns true.
func (read Reader) Walk(kind cache.Kind, from cache.Ref, in func(cache.Ref) bool) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) {
		var page []Item
		for more := true; more; {
			var off error
			page = page[:0]
			more = false
			err := read(func(c *cache.Cache) {
				off = CheckEnabled(c, kind)
				if off == nil {
					page, from, more = readPage(c, kind, from, in, page)
				}
			})
			if err == nil {
				err = off
			}
			if err != nil {
				yield(Item{}, err)
				return
			}
			for _, x := range page {
				if !yield(x, nil) {
					return
				}
			}
		}
	}
}

// readPage reads a page and returns where the next one begins, if there is one.
func readPage(
	c *cache.Cache, kind cache.Kind, from cache.Ref, in func(cache.Ref) bool, page []Item,
) (_ []Item, next cache.Ref, more bool) {
	for ref, raw := range c.All(kind, from) {
		if !in(ref) {
			break
		}
		if len(page) == Page {
			return page, ref, true
		}
		x := Item{Ref: ref, Raw: raw}
		switch kind {
		case cache.Members:
			x.User, _ = c.User(ref.ID)
		case cache.Channels, cache.Threads:
			x.Raw, _ = c.Channel(ref.ID) // with its last message
		}
		page = append(page, x)
	}
	return page, from, false
}

// Of walks the objects of a kind in a guild or channel.
func (read Reader) Of(kind cache.Kind, group snowflake.ID) iter.Seq2[Item, error] {
	g := discord.Snowflake(group)
	return read.Walk(kind, cache.Ref{Group: g}, func(r cache.Ref) bool { return r.Group == g })
}

// All walks all objects of a kind.
func (read Reader) All(kind cache.Kind) iter.Seq2[Item, error] {
	return read.Walk(kind, cache.Ref{}, func(cache.Ref) bool { return true })
}

// Decoded decodes what an iterator yields. Errors are yielded; the loop may go
// on after one.
func Decoded[T any](seq iter.Seq2[Item, error], f func(Item) (T, error)) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for x, err := range seq {
			var v T
			if err == nil {
				v, err = f(x)
			}
			if !yield(v, err) {
				return
			}
		}
	}
}

// As decodes the objects of a kind that an iterator yields.
func As[T any](kind cache.Kind, seq iter.Seq2[Item, error]) iter.Seq2[T, error] {
	return Decoded(seq, func(x Item) (out T, err error) {
		err = Decode(kind, snowflake.ID(x.Ref.Group), x.Raw, &out)
		return out, err
	})
}

// List walks and decodes the objects of a kind in a guild or channel.
func List[T any](read Reader, kind cache.Kind, group snowflake.ID) iter.Seq2[T, error] {
	return As[T](kind, read.Of(kind, group))
}

// Filter yields the items that want accepts, and all errors.
func Filter(seq iter.Seq2[Item, error], want func(Item) bool) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) {
		for x, err := range seq {
			if err == nil && !want(x) {
				continue
			}
			if !yield(x, err) {
				return
			}
		}
	}
}

// Memberships walks the guilds in which a user is a cached member.
func (read Reader) Memberships(user snowflake.ID) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) {
		var found []Item
		var off error
		err := read(func(c *cache.Cache) {
			off = CheckEnabled(c, cache.Members)
			about, _ := c.User(discord.Snowflake(user))
			for guild := range c.UserGuilds(discord.Snowflake(user)) {
				raw, _ := c.Member(guild, discord.Snowflake(user))
				found = append(found, Item{cache.Ref{Group: guild, ID: discord.Snowflake(user)}, raw, about})
			}
		})
		if err == nil {
			err = off
		}
		if err != nil {
			yield(Item{}, err)
			return
		}
		for _, x := range found {
			if !yield(x, nil) {
				return
			}
		}
	}
}

// MemberOf decodes a member from an Item.
func MemberOf(x Item) (dgo.Member, error) {
	return Member(snowflake.ID(x.Ref.Group), snowflake.ID(x.Ref.ID), x.Raw, x.User)
}
