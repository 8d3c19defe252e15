// Command testbot is a bot whose handler does on command what handlers must
// not: it panics, hangs, and ends its process.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/botnode/botnode"
)

// The linker sets these.
var (
	// version is that of the program.
	version = "1"
	// counter is the key that counts the pings of all guilds, for which their
	// handlers compete; each guild has its own if it is empty.
	counter = "pings"
)

// settings are secrets, of which only the first is named like one.
var settings struct{ Password, Weather string }

func main() {
	b := botnode.New()
	b.Settings(&settings)
	botnode.OnRaw(b, "talk", "MESSAGE_CREATE", talk)
	if version != "1" { // a handler that the first version doesn't have
		botnode.OnRaw(b, "greet", "MESSAGE_CREATE", greet)
	}
	if os.Getenv("TESTBOT_SCHEDULE") != "" {
		b.Every("tick", time.Second, func(*botnode.Context) error { return nil })
	}
	botnode.Main(b)
}

var errAsked = errors.New("asked to fail")

// talk answers messages. "once" limits a misdeed to the first attempt.
func talk(c *botnode.Context) error {
	var m struct {
		Content string `json:"content"`
	}
	if err := json.Unmarshal(c.Raw(), &m); err != nil {
		return err
	}
	word, rest, _ := strings.Cut(m.Content, " ")
	if rest == "once" && c.Attempt() > 1 {
		word = "!answer"
	}
	switch word {
	case "!ping":
		key := counter
		if key == "" {
			key = "pings/" + c.Guild().String()
		}
		if err := c.KV().Add(key, 1); err != nil {
			return err
		}
		return c.Reply("pong " + rest)
	case "!version":
		return c.Reply("version " + version)
	case "!answer":
		return c.Reply("done")
	case "!announce":
		return c.Announce("announced " + rest)
	case "!fail":
		return errAsked
	case "!leak": // as libraries do that tell the address which they asked
		return fmt.Errorf("GET https://example.org/?key=%s: refused", os.Getenv("TESTBOT_API_KEY"))
	case "!quote":
		err := fmt.Errorf("refused: %q, %s", settings.Password, settings.Weather)
		c.Logger().Warn("asking with "+settings.Password, "code", "asking", "error", err)
		if rest == "panic" {
			panic(err)
		}
		return err
	case "!panic":
		panic("asked to")
	case "!crash": // where botnode can't recover it
		go func() { panic("asked to crash") }()
	case "!hang":
		select {} // not even its context ends it
	case "!die":
		os.Exit(7) //nolint:revive // the handler that ends its process is what this program is for
	}
	return nil
}

// greet answers greetings.
func greet(c *botnode.Context) error {
	var m struct {
		Content string `json:"content"`
	}
	if err := json.Unmarshal(c.Raw(), &m); err != nil {
		return err
	}
	if m.Content == "!hello" {
		return c.Reply("hello from " + version)
	}
	return nil
}
