package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node"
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
	t.Parallel()
	f := &fleet{make: func(_ int, b *botnode.Bot) {
		botnode.OnTimer(b, "remind", func(c *botnode.Context, text string) error { return c.Reply(text) })
		b.Command(dgo.SlashCommandCreate{Name: "remind", Description: "x"}, func(i *botnode.Interaction) error {
			return errors.Join(i.After("remind", time.Hour, "Tea!", botnode.TimerKey("tea")),
				i.KV().Put("a", nil), i.KV().Put("botnode", nil), i.KV().Put("z", nil), i.Announce("Later."))
		})
		b.Command(dgo.SlashCommandCreate{Name: "reset", Description: "x"}, func(i *botnode.Interaction) error {
			expectReserved(t, i.KV(), errorOf(i.KV().Increment("botnode/new", 1)))
			var deleted []string
			for key := range i.KV().List("") {
				i.KV().Delete(key)
				deleted = append(deleted, key)
			}
			i.KV().Delete("botnode/timer/remind/tea")
			return i.Announce(fmt.Sprint(deleted))
		})
	}}
	tb := botnodetest.Start(t, f.new)
	tb.Command("remind", nil).Expect("Later.")
	ctx := within(t, time.Minute)
	store, want := f.bots[0].Store(ctx), []string{"a", "botnode", "z"}
	expectReserved(t, store, store.Delete("botnode/timer/remind/tea"))
	if got := slices.Sorted(maps.Keys(maps.Collect(store.List("")))); !slices.Equal(got, want) {
		t.Errorf("listed %q", got)
	}
	var watched []string
	for change := range store.Watch(ctx, "") {
		if watched = append(watched, change.Key); change.Key == "z" {
			break
		}
	}
	if !slices.Equal(watched, want) {
		t.Errorf("watched %q", watched)
	}
	tb.Command("reset", nil).Expect(fmt.Sprint(want))
	tb.Advance(time.Hour).Expect("Tea!")
}

// A program that stored keys under the prefix is told that they are hidden, and can have them back.
func TestOldKeysUnderTheReservedPrefixAreNotLost(t *testing.T) {
	t.Parallel()
	s, ctx, dir := smallSim(t, 1), within(t, 2*time.Minute), t.TempDir()
	core, logs := observer.New(zapcore.WarnLevel)
	b := botnode.New()
	b.Use(marking("a"))
	n := startBot(t, s, b, "joe", dir, zap.New(core), node.Options{Bootstrap: true})
	waitReady(t, ctx, n)
	old := &fsm.KVWrite{Bot: "default", Change: fsm.KVChange{Key: "botnode/mine/1", Value: []byte("one")}}
	if _, err := n.WriteKV(ctx, old); err != nil {
		t.Fatal(err)
	}
	until(t, ctx, "the log names the hidden key", func() bool {
		if items, err := b.Store(ctx).Items("botnode/"); err != nil || len(items) > 0 {
			t.Fatalf("listed %q, %v", items, err)
		}
		return logs.FilterField(zap.String("code", "reserved_key")).FilterField(zap.String("key",
			old.Change.Key)).Len() == 1
	})
	if logs.FilterField(zap.String("code", "middleware_unused")).Len() != 1 {
		t.Error("the log says nothing of middleware that wraps nothing")
	}
	kill(t, n)

	b = botnode.New()
	b.UnreservedPrefixes = []string{"botnode/mine/"}
	n = startBot(t, s, b, "joe", dir, zap.NewNop(), node.Options{Bootstrap: true})
	defer kill(t, n)
	waitReady(t, ctx, n)
	if err := b.Store(ctx).Put("botnode/mine/2", []byte("two")); err != nil {
		t.Fatal(err)
	}
	if items, err := b.Store(ctx).Items(""); err != nil ||
		fmt.Sprintf("%s", items) != "[{botnode/mine/1 one} {botnode/mine/2 two}]" {
		t.Errorf("listed %q, %v", items, err)
	}
	expectReserved(t, b.Store(ctx))
}

func TestStoreThatCannotBeReadSaysSo(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(within(t, time.Minute))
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
	if all := append(errorsOfChanges(), errorOf(store.Items(""))); !slices.Equal(all,
		[]error{botnode.ErrNotRunning, botnode.ErrNotRunning}) {
		t.Errorf("without a node: %v", all)
	}

	core, logs := observer.New(zapcore.WarnLevel)
	// in no cluster, so without the bot
	n := startBot(t, smallSim(t, 1), b, "joe", t.TempDir(), zap.New(core), node.Options{})
	defer kill(t, n)
	unknown := errorOf(store.Items(""))
	if all := errorsOfChanges(); unknown == nil || !slices.Equal(all, []error{unknown, context.Canceled}) {
		t.Errorf("without the bot: %v, and %v", unknown, all)
	}
	for key := range store.List("") {
		t.Errorf("listed %q", key)
	}
	if logs.FilterField(zap.String("code", "store_not_read")).Len() != 1 {
		t.Error("List has logged no error")
	}
}
