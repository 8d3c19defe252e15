package author

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/untyped"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// telling registers a command that announces what f returns.
func telling(b *botnode.Bot, name string, f func(kv *botnode.KV) (any, error)) {
	botnode.Slash(b, name, "x", func(i *botnode.Interaction, _ struct{}) error {
		told, err := f(i.KV())
		if err != nil {
			return err
		}
		return i.Announce(fmt.Sprint(told))
	})
}

func keysOf(items []botnode.Item, err error) string {
	var keys []string
	for _, item := range items {
		keys = append(keys, item.Key)
	}
	return fmt.Sprint(keys, err)
}

func TestRangesOfHandlersAndOfTheStore(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		ranges := []struct {
			botnode.Range
			want string
		}{
			{botnode.Range{Prefix: "p/"}, "[p/1 p/3 p/5]"},
			{botnode.Range{Prefix: "p/", From: "p/3"}, "[p/3 p/5]"},
			{botnode.Range{Prefix: "p/", From: "p/2", Limit: 1}, "[p/3]"},
			{botnode.Range{Prefix: "p/", From: "a", Limit: 2}, "[p/1 p/3]"},
			{botnode.Range{Prefix: "p/", From: "q"}, "[]"},
			{botnode.Range{Prefix: "p/", Reverse: true, Limit: 2}, "[p/5 p/3]"},
			{botnode.Range{Prefix: "p/", Reverse: true, From: "p/3"}, "[p/3 p/1]"},
			{botnode.Range{Prefix: "p/", Reverse: true, From: "z"}, "[p/5 p/3 p/1]"},
			{botnode.Range{Prefix: "p/", Reverse: true, From: "b"}, "[]"},
			{botnode.Range{From: "b", Limit: 1}, "[p/1]"}, // hidden keys don't count
		}
		f := &fleet{make: func(_ int, b *botnode.Bot) {
			telling(b, "ranges", func(kv *botnode.KV) (any, error) {
				var all []string
				for _, r := range ranges {
					var keys []string
					for key := range kv.Range(r.Range) {
						keys = append(keys, key)
					}
					all = append(all, fmt.Sprint(keys))
				}
				return strings.Join(all, ""), nil
			})
		}}
		tb := simbot.Start(t, f.new)
		for _, key := range []string{"a", "p/1", "p/3", "p/5", "p0"} {
			tb.PutKV(key, "v")
		}
		var want string
		for _, r := range ranges {
			want += r.want
		}
		tb.Command("ranges", nil).Expect(want)
		for _, r := range ranges {
			if got := keysOf(f.bots[0].Store(t.Context()).Range(r.Range)); got != r.want+" <nil>" {
				t.Errorf("%+v: %s", r, got)
			}
		}
	})
}

func TestTypedValuesAndRefusedPrefixes(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		type ticket struct{ Number int }
		check := func(kv botnode.Updater, key string) (any, error) {
			absent, err1 := botnode.Get[*ticket](kv, key)
			zero, err2 := botnode.Get[ticket](kv, key)
			err3 := botnode.Put(kv, key, ticket{7})
			got, err4 := botnode.Get[ticket](kv, key)
			_, other := botnode.Get[string](kv, key)
			return fmt.Sprint(absent, zero, got, other != nil, botnode.Put(kv, key, func() {}) != nil),
				errors.Join(err1, err2, err3, err4)
		}
		f := &fleet{make: func(_ int, b *botnode.Bot) {
			telling(b, "typed", func(kv *botnode.KV) (any, error) { return check(kv, "a") })
		}}
		const want = "<nil> {0} {7} true true"
		simbot.Start(t, f.new).Command("typed", nil).Expect(want)
		store := f.bots[0].Store(t.Context())
		if got, err := check(store, "b"); got != want || err != nil {
			t.Errorf("the store: %v, %v", got, err)
		}
		for prefix, want := range map[string]string{
			"": "whole store", "botnode/timer/": "reserved", "xp#score/1": "part of a ranking",
			strings.Repeat("k", 513): "512",
		} {
			if err := store.DeletePrefix(prefix); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("prefix %q: %v", prefix, err)
			}
		}
		if _, err := store.Ranking("xp").Page(-1, 10); err == nil {
			t.Error("a negative offset is accepted")
		}
	})
}

// The guild's ranking has more members than one entry of the log removes.
func TestRankingAndItsDeletionOutliveTheLeader(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		f := &fleet{make: func(_ int, b *botnode.Bot) {
			botnode.NewTimer(b, "remind", func(c *botnode.Context, text string) error { return c.Reply(text) })
			botnode.Slash(b, "remind", "x", func(i *botnode.Interaction, _ struct{}) error {
				return errors.Join(untyped.Timer("remind").After(i, time.Hour, "Tea!"), i.Announce("Later."))
			})
			telling(b, "fill", func(kv *botnode.KV) (any, error) {
				xp := kv.Ranking("b/1/xp")
				for id := range snowflake.ID(1000) {
					if err := xp.Add(id+1, int64(id/2)+1); err != nil {
						return nil, err
					}
				}
				return "filled", errors.Join(xp.Set(1, -5), xp.Remove(2), kv.Ranking("c/xp").Add(1, 1))
			})
			telling(b, "show", func(kv *botnode.KV) (any, error) {
				xp := kv.Ranking("b/1/xp")
				top, err1 := xp.Top(3)
				last, err2 := xp.Page(998, 10)
				rank, err3 := xp.Rank(998)
				score, err4 := xp.Score(998)
				n, err5 := xp.Len()
				other, err6 := kv.Ranking("c/xp").Len()
				return fmt.Sprint(top, last, rank, score, n, other), errors.Join(err1, err2, err3, err4, err5, err6)
			})
			telling(b, "leave", func(kv *botnode.KV) (any, error) {
				return "left", errors.Join(kv.DeletePrefix("b"), kv.Ranking("b/1/xp").Add(998, 1))
			})
		}}
		tb := simbot.Start(t, f.new, botnodetest.Nodes(3))
		tb.Command("remind", nil).Expect("Later.")
		tb.Command("fill", nil).Expect("filled")
		tb.Command("show", nil).Expect("[{1 999 500} {2 1000 500} {3 997 499}] [{999 1 -5}] 4 499 999 1")
		tb.Command("leave", nil).Expect("left")
		tb.KillLeader()
		tb.Command("show", nil).Expect("[{1 998 1}] [] 1 1 1 1")
		tb.Advance(time.Hour).Expect("Tea!")
	})
}

// The leader sweeps what one entry has left.
func TestDeletedPrefixLeavesNoKeys(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := start(t, botnode.New, setup{})
		n := c.Node("joe")
		store := c.bot.Store(c.ctx)
		var changes []fsm.KVChange
		for id := range snowflake.ID(1000) {
			changes = append(changes, fsm.KVChange{Key: fsm.RankingKey("xp", uint64(id)), Add: 1})
		}
		err := errors.Join(store.Ranking("xp").Add(1, 1), store.Ranking("xp").Set(2, 0))
		err = errors.Join(err, n.WriteKeys(c.ctx, "default", changes))
		must(t, errors.Join(err, store.Put("kept", nil), store.Ranking("xp").Clear()))
		if got := keysOf(store.Range(botnode.Range{})); got != "[kept] <nil>" {
			t.Errorf("the keys are %s", got)
		}
		wait.Until(t, "the keys are swept", func() bool {
			return read(c, func(b *fsm.Bot) bool { return !b.Sweeping() && b.KeyCount() < 10 })
		})
	})
}
