// Command eagerbot does at once all that a program can do without an event. It reports each deed on
// standard error, as "eager: WHAT".
package main

import (
	"fmt"
	"os"
	"time"

	"github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode"
)

func did(what string) error {
	_, err := fmt.Fprintln(os.Stderr, "eager:", what)
	return err
}

func main() {
	b := botnode.New()
	b.Command(discord.SlashCommandCreate{Name: "hello", Description: "Be greeted"}, func(*botnode.Interaction) error {
		return nil
	})
	b.OnStart(func(*botnode.Task, botnode.Start) error { return did("hook") })
	b.LeaderOnly("job", func(*botnode.Task) error { return did("job") })
	botnode.OnTimer(b, "later", func(*botnode.Context, string) error { return did("timer") })
	b.Every("often", time.Second, func(c *botnode.Context) error {
		if err := c.After("later", 1500*time.Millisecond, ""); err != nil { // so every backup has a timer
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
	go func() { // ends with the process
		for range time.Tick(100 * time.Millisecond) {
			if api, err := b.REST(); err == nil {
				if _, err := api.GetGateway(); err == nil {
					_ = did("request")
					return
				}
			}
		}
	}()
	botnode.Main(b)
}
