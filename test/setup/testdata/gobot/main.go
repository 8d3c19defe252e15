// Command gobot is a bot whose versions a test makes by changing the constant.
package main

import (
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
)

const version = "first"

func main() {
	if version == "dying" {
		var settings map[string]string
		settings["x"] = ""
	}
	if os.Getenv("GREETING") == "" {
		log.Fatal("GREETING is missing")
	}
	fmt.Println("starting", version, "with", os.Getenv("GREETING"))
	if strings.HasPrefix(os.Getenv("GREETING"), "wrong") { // by then the node keeps the output of a crash
		time.AfterFunc(2*time.Second, func() { panic("can't use " + os.Getenv("GREETING")) })
	}
	if _, err := os.Stat("breaks-" + version); err == nil {
		log.Fatal("this version is broken now")
	}
	bot := botnode.New()
	botnode.Slash(bot, "count", "Count", func(i *botnode.Interaction, _ struct{}) error {
		n, err := i.KV().Increment("count", 1)
		if err != nil {
			return err
		}
		return i.Announcef("count %d", n)
	})
	botnode.Slash(bot, "about", "Tell the version", func(i *botnode.Interaction, _ struct{}) error {
		i.Logger().Info("asked about", "version", version)
		return i.Announcef("%s %x", version, os.Getenv("GREETING"))
	})
	if version == "reading" { // it needs a privileged intent
		botnode.On(bot, "ping", func(c *botnode.Context, e gateway.EventMessageCreate) error {
			if e.Content != "!ping" {
				return nil
			}
			return c.Reply("pong")
		})
	}
	bot.Main()
}
