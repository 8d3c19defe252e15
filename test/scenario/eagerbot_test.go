//go:build unix

package scenario

import (
	"fmt"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/untyped"
)

// eagerBot does at once all that a program can do without an event, and logs each deed as "eager: WHAT".
var eagerBot = testbot.Bot{Name: "eager", New: func(p *testbot.Process) *botnode.Bot {
	did := func(what string) error {
		_, err := fmt.Fprintln(p.Stderr, "eager:", what)
		return err
	}
	b := botnode.New()
	botnode.Slash(b, "hello", "Be greeted", func(*botnode.Interaction, struct{}) error {
		return nil
	})
	b.OnStart(func(*botnode.Task, botnode.Start) error { return did("hook") })
	b.LeaderOnly("job", func(*botnode.Task) error { return did("job") })
	botnode.NewTimer(b, "later", func(*botnode.Context, string) error { return did("timer") })
	b.Every("often", time.Second, func(c *botnode.Context) error {
		if err := untyped.Timer("later").After(c, 1500*time.Millisecond, ""); err != nil { // so every backup has a timer
			return err
		}
		return did("schedule")
	})
	botnode.OnRaw(b, "stuck", "MESSAGE_CREATE", func(c *botnode.Context) error {
		if err := did("handler"); err != nil {
			return err
		}
		<-c.Done() // so its event is still unhandled in a backup
		return c.Err()
	})
	go func() {
		for pause.For(p, 100*time.Millisecond) == nil {
			if api, err := b.REST(); err == nil {
				if _, err := api.GetGateway(); err == nil {
					_ = did("request")
					return
				}
			}
		}
	}()
	return b
}}
