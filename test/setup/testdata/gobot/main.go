// Command gobot is a bot whose versions a test makes by changing the constant.
package main

import (
	"fmt"
	"log"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/disgoorg/disgo/gateway"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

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
	logJSON()
	bot := botnode.New()
	botnode.Slash(bot, "count", "Count", func(i *botnode.Interaction, _ struct{}) error {
		n, err := i.KV().Increment("count", 1)
		if err != nil {
			return err
		}
		return i.Announcef("count %d", n)
	})
	botnode.Slash(bot, "about", "Tell the version", func(i *botnode.Interaction, _ struct{}) error {
		if strings.HasPrefix(version, "panicking") {
			panic("nothing to tell")
		}
		i.Logger().Info("asked about", "version", version)
		return i.Announcef("%s %x", version, os.Getenv("GREETING"))
	})
	botnode.Slash(bot, "flaky", "Fail in each version", func(*botnode.Interaction, struct{}) error {
		panic("the service is down")
	})
	function := "remind"
	if version == "renamed" {
		function = "reminder"
	}
	timer := botnode.NewTimer(bot, function, func(c *botnode.Context, text string) error { return c.Reply(text) })
	botnode.Slash(bot, "later", "Set a timer", func(i *botnode.Interaction, _ struct{}) error {
		if err := timer.After(i, time.Hour, "now"); err != nil {
			return err
		}
		return i.Announcef("set")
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

// logJSON writes lines that look much like the node's own.
func logJSON() {
	config := zap.NewProductionConfig()
	config.EncoderConfig.EncodeTime = zapcore.RFC3339NanoTimeEncoder
	zap.Must(config.Build()).Info("a line of zap", zap.String("node", os.Getenv("BOTNODE_ID")))
	slog.New(slog.NewJSONHandler(os.Stderr, nil)).Info("a line of slog")
}
