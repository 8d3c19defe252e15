package botnode_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/cli"
	"github.com/botnode/botnode/cli/dev"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/simbot"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// hookedBot fails the test if anything of it runs outside of its hooks. open is a part of its OnOpen.
func hookedBot(t *testing.T, open func(*botnode.Task) error) *botnode.Bot {
	var isOpen atomic.Bool
	check := func(what string) {
		if !isOpen.Load() {
			t.Errorf("%s runs before OnOpen has returned, or after OnClose has begun", what)
		}
	}
	bot := botnode.New()
	bot.OnOpen(func(task *botnode.Task) error {
		defer isOpen.Store(true)
		return open(task)
	})
	bot.OnClose(func(*botnode.Task) error {
		isOpen.Store(false)
		return nil
	})
	bot.LeaderOnly("job", func(task *botnode.Task) error {
		check("a job")
		<-task.Done()
		check("the end of a job")
		return nil
	})
	botnode.On(bot, "ping", func(c *botnode.Context, e gateway.EventMessageCreate) error {
		check("a handler")
		defer check("the end of a handler")
		if e.Content != "ping" {
			return nil
		}
		return c.Reply("pong")
	})
	return bot
}

// After the death of all nodes, two of three are a majority only together, and each one's OnOpen waits for the
// other's write.
func TestNodesVoteWhileTheyOpen(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var together atomic.Bool
		tb := simbot.Start(t, func() *botnode.Bot {
			return hookedBot(t, func(task *botnode.Task) error {
				if !together.Load() {
					return pause.Try(task, time.Millisecond, func() error { return task.Store().Put("first", nil) })
				}
				if _, err := task.Store().Get("first"); err != nil {
					return err
				}
				name := fmt.Sprintf("opened/%p", task)
				_ = pause.Try(task, time.Millisecond, func() error { return task.Store().Put(name, nil) })
				return pause.Until(task, func() bool {
					items, _ := task.Store().Range(botnode.Range{Prefix: "opened/"})
					return len(items) == 2
				})
			})
		}, botnodetest.Nodes(3))
		tb.Say("ping").Expect("pong")
		for _, id := range tb.Nodes() {
			tb.Kill(id)
		}
		together.Store(true)
		tb.Restart("node1")
		tb.Restart("node2")
		tb.Settle()
		tb.Say("ping").Expect("pong")
	})
}

func TestOnCloseWaitsForHandlers(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var running atomic.Int32
		closed := make(chan int32, 1)
		tb := simbot.Start(t, func() *botnode.Bot {
			bot := botnode.New()
			botnode.OnRaw(bot, "wait", "MESSAGE_CREATE", func(c *botnode.Context) error {
				running.Add(1)
				defer running.Add(-1)
				<-c.Done()
				return c.Err()
			}, botnode.Timeout(time.Hour))
			bot.OnClose(func(*botnode.Task) error {
				closed <- running.Load()
				return nil
			})
			return bot
		})
		tb.Say("wait")
		tb.Wait("the handler runs", func() bool { return running.Load() > 0 })
		tb.Stop("node1")
		tb.Wait("OnClose has run", func() bool { return len(closed) > 0 })
		if n := <-closed; n != 0 {
			t.Errorf("%d handlers ran when OnClose began", n)
		}
	})
}

// devWith runs `dev` with one Bot for all starts of its node, as Main does.
func devWith(t *testing.T, bot *botnode.Bot, input string) (string, error) {
	t.Helper()
	var out, log strings.Builder
	err := dev.Run(t.Context(), dev.Options{
		Program: func() cli.Program { return botnode.Program(bot) },
		Stdin:   strings.NewReader(input), Stdout: &out, Stderr: &log, Timeout: wait.Patience,
	})
	t.Log(log.String())
	return out.String(), err
}

func TestHooksUnderDev(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		t.Setenv("APP_DATABASE", "shop.db")
		var settings struct{ Database string }
		var mu sync.Mutex
		var calls []string
		note := func(what string) func(*botnode.Task) error {
			return func(task *botnode.Task) error {
				mu.Lock()
				defer mu.Unlock()
				if errors.Is(task.Err(), context.Canceled) {
					calls = append(calls, what+" killed")
				} else {
					calls = append(calls, what+" "+settings.Database)
				}
				return nil
			}
		}
		bot := hookedBot(t, note("open a"))
		bot.Settings(&settings)
		bot.OnOpen(note("open b"))
		bot.OnClose(note("close a"))
		bot.OnClose(note("close b"))
		out, err := devWith(t, bot, "ping\n:restart\nping\n")
		if err != nil || strings.Count(out, "pong") != 2 {
			t.Errorf("dev: %v\n%s", err, out)
		}
		want := []string{
			"open a shop.db", "open b shop.db", "close b killed", "close a killed",
			"open a shop.db", "open b shop.db", "close b shop.db", "close a shop.db",
		}
		if !slices.Equal(calls, want) {
			t.Errorf("calls: %q\nwant   %q", calls, want)
		}
	})
}

func TestFailedOnOpenEndsDev(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		for want, open := range map[string]func(*botnode.Bot, *botnode.Task) error{
			"OnOpen failed: no database": func(*botnode.Bot, *botnode.Task) error { return errors.New("no database") },
			"callback panicked: index":   func(*botnode.Bot, *botnode.Task) error { panic("index") },
			"WithLock can't be used": func(b *botnode.Bot, task *botnode.Task) error {
				return b.WithLock(task, "migrate", func(*botnode.Task) error { return nil })
			},
		} {
			bot := botnode.New()
			bot.OnOpen(func(task *botnode.Task) error { return open(bot, task) })
			bot.OnClose(func(*botnode.Task) error {
				t.Error("OnClose runs though OnOpen has failed")
				return nil
			})
			if _, err := devWith(t, bot, ""); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("dev ends with %v, want %q", err, want)
			}
		}
	})
}

func TestDevRefusesAWrongSetting(t *testing.T) {
	t.Setenv("APP_PORT", "eighty")
	bot := botnode.New()
	bot.Settings(&struct{ Port int }{})
	if _, err := devWith(t, bot, ""); err == nil || !strings.Contains(err.Error(), "APP_PORT") {
		t.Errorf("dev ends with %v", err)
	}
}

// The node that stops has handed its leadership over, so its write goes through another node.
func TestHooksReachTheStoreAndDiscord(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		tb := simbot.Start(t, func() *botnode.Bot {
			bot := hookedBot(t, func(task *botnode.Task) error {
				api, err := task.REST()
				if err != nil {
					return err
				}
				return pause.Try(task, 10*time.Millisecond, func() error {
					_, err := api.GetBotApplicationInfo()
					return err
				})
			})
			bot.OnClose(func(task *botnode.Task) error { return task.Store().Put("closed", []byte("yes")) })
			return bot
		}, botnodetest.Nodes(3))
		tb.Stop(tb.Leader())
		tb.Wait("the write of OnClose is there", func() bool { return tb.KV("closed") == "yes" })
		tb.Say("ping").Expect("pong")
	})
}
