package author

import (
	"bytes"
	"errors"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// backUp saves a backup, and returns the function that restores it.
func (c *cluster) backUp() (restore func()) {
	c.t.Helper()
	joe := c.Node("joe")
	var file bytes.Buffer
	must(c.t, joe.Admin().Backups.SaveSnapshot(c.ctx, &file))
	return func() {
		c.t.Helper()
		_, err := joe.Admin().Backups.RestoreSnapshot(c.ctx, &file, api.RestoreOptions{ClusterID: joe.ClusterID()})
		must(c.t, err)
	}
}

// The backup is saved while a handler runs. The handler commits, and runs again after the restore.
func TestHandlerOfABackupRunsAgain(t *testing.T) {
	for _, where := range []string{"joe", "mike"} {
		simtest.Sub(t, where, func(t *testing.T) {
			api, saved, counted := &service{}, make(chan struct{}), make(chan int64, 10)
			c := start(t, askedBy(func(c *botnode.Context) error {
				n, err := c.KV().Increment("n", 1)
				counted <- n
				<-saved
				_, failed := botnode.Step(c, "pay", api.call, botnode.AtMostOnce())
				return errors.Join(err, failed)
			}), setup{nodes: 3})
			must(t, c.Move(c.ctx, 0, where))
			c.ask()
			<-counted
			restore := c.backUp()
			close(saved)
			c.wantValue("n", "1")
			restore()
			if n := <-counted; n != 1 {
				t.Errorf("the run after the restore counts %d", n)
			}
			c.wantValue("n", "1")
			api.wantCalls(t, 2) // as the manual warns
		})
	}
}

func TestChangesReportARestore(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := start(t, botnode.New, setup{})
		store := c.bot.Store(c.ctx)
		must(t, store.Put("set/changed", []byte("old")))
		restore := c.backUp()
		must(t, errors.Join(store.Put("set/changed", []byte("new")), store.Put("set/added", []byte("new"))))

		var mu sync.Mutex
		seen := map[string]string{}
		go func() {
			for change := range store.Changes(t.Context(), "set/") {
				mu.Lock()
				seen[change.Key] = string(change.Value)
				mu.Unlock()
			}
		}()
		await := func(want map[string]string) {
			wait.For(t, "the watcher is up to date", func() error {
				mu.Lock()
				defer mu.Unlock()
				return wait.That(maps.Equal(seen, want), "it has %v, want %v", seen, want)
			})
		}
		await(map[string]string{"set/changed": "new", "set/added": "new"})
		restore()
		await(map[string]string{"set/changed": "old", "set/added": ""})
	})
}

func TestFencesRiseAcrossARestore(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := start(t, botnode.New, setup{})
		restore := c.backUp()
		before, err := c.Node("joe").Lock(c.ctx, "default", "job")
		must(t, err)
		restore()
		after, err := c.Node("joe").Lock(c.ctx, "default", "job")
		must(t, err)
		if after.Fence <= before.Fence || before.Context().Err() == nil {
			t.Errorf("fence %d follows %d, whose holder knows of %v", after.Fence, before.Fence, before.Context().Err())
		}
	})
}

func TestRestoreEndsARequestForMembers(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var guild atomic.Uint64
		b := askedBy(func(c *botnode.Context) error {
			guild.Store(uint64(c.Origin().Guild))
			return nil
		})()
		b.Intents |= discord.IntentGuildMembers | discord.IntentGuilds | discord.IntentGuildMessages |
			discord.IntentMessageContent
		c := start(t, just(b), setup{})
		c.ask()
		c.settle()
		restore := c.backUp()
		request := func() error {
			_, err := b.RequestMembers(c.ctx, snowflake.ID(guild.Load()), botnode.MemberQuery{})
			return err
		}
		must(t, request())
		ended := make(chan error)
		go func() { ended <- request() }() // Discord has it wait for 30 s
		must(t, pause.For(c.ctx, time.Second))
		restore()
		if err := <-ended; err == nil || !strings.Contains(err.Error(), "restored") {
			t.Errorf("the request ends with %v", err)
		}
	})
}

// A function that ignores its context holds up the step's next call on that node.
func TestWaitForAnEarlierRunsStepIsLogged(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var calls atomic.Int64
		release := make(chan struct{})
		c := start(t, askedBy(func(c *botnode.Context) error {
			return inStep(c, "draw", func() error {
				calls.Add(1)
				<-release
				return nil
			})
		}), setup{})
		defer close(release)
		c.ask()
		wait.Until(t, "the call has begun", func() bool { return calls.Load() == 1 })
		c.backUp()()
		wait.Until(t, "the wait is logged", func() bool { return c.warnings("handler_waits").Len() > 0 })
		if fields := c.warnings("handler_waits").All()[0].ContextMap(); fields["for"] != "step draw" {
			t.Errorf("the log says %v", fields)
		}
	})
}
