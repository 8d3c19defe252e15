package author

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/untyped"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// keyWriter is what a KV and a Store have in common.
type keyWriter interface {
	botnode.Updater
	Get(key string) ([]byte, error)
	Put(key string, value []byte) error
	PutFor(key string, value []byte, ttl time.Duration) error
	Add(key string, delta int64) error
	PutIfAbsent(key string, value []byte) (bool, error)
	CompareAndSwap(key string, old, value []byte) (bool, error)
}

func errorOf[T any](_ T, err error) error { return err }

func expectReserved(t *testing.T, kv keyWriter, more ...error) {
	t.Helper()
	const key = "botnode/timer/remind/tea"
	for i, err := range append(more,
		errorOf(kv.Get(key)), kv.Put(key, nil), kv.PutFor(key, nil, time.Hour), kv.Add(key, 1),
		errorOf(kv.PutIfAbsent(key, nil)), errorOf(kv.CompareAndSwap(key, nil, nil)),
		errorOf(botnode.Update(kv, key, func(*int) error { return nil })),
	) {
		if !errors.Is(err, botnode.ErrReservedKey) {
			t.Errorf("call %d of %T: %v", i, kv, err)
		}
	}
}

func TestReservedKeysAreHiddenAndRefused(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		f := &fleet{make: func(_ int, b *botnode.Bot) {
			botnode.NewTimer(b, "remind", func(c *botnode.Context, text string) error { return c.Reply(text) })
			botnode.Slash(b, "remind", "x", func(i *botnode.Interaction, _ struct{}) error {
				return errors.Join(untyped.Timer("remind").After(i, time.Hour, "Tea!", botnode.TimerKey("tea")),
					i.KV().Put("a", nil), i.KV().Put("botnode", nil), i.KV().Put("z", nil), i.Announce("Later."))
			})
			botnode.Slash(b, "reset", "x", func(i *botnode.Interaction, _ struct{}) error {
				expectReserved(t, i.KV(), errorOf(i.KV().Increment("botnode/new", 1)))
				var deleted []string
				for key := range i.KV().Range(botnode.Range{}) {
					i.KV().Delete(key)
					deleted = append(deleted, key)
				}
				i.KV().Delete("botnode/timer/remind/tea")
				return i.Announce(fmt.Sprint(deleted))
			})
		}}
		tb := simbot.Start(t, f.new)
		tb.Command("remind", nil).Expect("Later.")
		ctx := bounded(t)
		store, want := f.bots[0].Store(ctx), []string{"a", "botnode", "z"}
		expectReserved(t, store, store.Delete("botnode/timer/remind/tea"))
		if got := keysOf(store.Range(botnode.Range{})); got != fmt.Sprint(want, nil) {
			t.Errorf("listed %q", got)
		}
		var watched []string
		for change, err := range store.Changes(ctx, "") {
			must(t, err)
			if watched = append(watched, change.Key); change.Key == "z" {
				break
			}
		}
		if !slices.Equal(watched, want) {
			t.Errorf("watched %q", watched)
		}
		tb.Command("reset", nil).Expect(fmt.Sprint(want))
		tb.Advance(time.Hour).Expect("Tea!")
	})
}

// A program that stored keys under the prefix is told that they are hidden, and can have them back.
func TestOldKeysUnderTheReservedPrefixAreNotLost(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		b := botnode.New()
		b.Use(marking("a"))
		c := start(t, just(b), setup{})
		ctx := c.ctx
		const old = "botnode/mine/1"
		must(t, c.PutKV(ctx, old, []byte("one")))
		wait.Until(t, "the log names the hidden key", func() bool {
			if items, err := b.Store(ctx).Range(botnode.Range{Prefix: "botnode/"}); err != nil || len(items) > 0 {
				t.Fatalf("listed %q, %v", items, err)
			}
			return c.warnings("reserved_key").FilterField(zap.String("key", old)).Len() == 1
		})
		if c.warnings("middleware_unused").Len() != 1 {
			t.Error("the log says nothing of middleware that wraps nothing")
		}

		b = botnode.New()
		b.UnreservedPrefixes = []string{"botnode/mine/"}
		c.newBot = just(b)
		c.restart("joe")
		must(t, b.Store(ctx).Put("botnode/mine/2", []byte("two")))
		if items, err := b.Store(ctx).Range(botnode.Range{}); err != nil ||
			fmt.Sprintf("%s", items) != "[{botnode/mine/1 one} {botnode/mine/2 two}]" {
			t.Errorf("listed %q, %v", items, err)
		}
		expectReserved(t, b.Store(ctx))
	})
}

func TestStoreThatCannotBeReadSaysSo(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(bounded(t))
		defer cancel()
		b := botnode.New()
		store := b.Store(ctx)
		errorsOfChanges := func() (all []error) {
			for _, err := range store.Changes(ctx, "") {
				if all = append(all, err); !errors.Is(err, botnode.ErrNotRunning) {
					cancel()
				}
			}
			return all
		}
		if all := append(errorsOfChanges(), errorOf(store.Range(botnode.Range{}))); !slices.Equal(all,
			[]error{botnode.ErrNotRunning, botnode.ErrNotRunning}) {
			t.Errorf("without a node: %v", all)
		}

		c := newCluster(t, just(b), setup{})
		_, kill, err := c.Outside("joe") // in no cluster, so without the bot
		must(t, err)
		defer kill()
		unknown := errorOf(store.Range(botnode.Range{}))
		if all := errorsOfChanges(); unknown == nil || !slices.Equal(all, []error{unknown, context.Canceled}) {
			t.Errorf("without the bot: %v, and %v", unknown, all)
		}
	})
}
