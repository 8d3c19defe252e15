package testbot

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// Talk does on command what handlers must not do: it panics, hangs, and ends its process. It counts pings in one key,
// for which all guilds compete. With TESTBOT_VERSION it plays that version of a program, and counts the pings by guild.
var Talk = Bot{"talk", func(p *Process) *botnode.Bot {
	b := botnode.New()
	t := &talker{Process: p, version: p.Getenv("TESTBOT_VERSION")}
	b.Settings(&t.settings)
	botnode.OnRaw(b, "talk", "MESSAGE_CREATE", t.talk)
	if t.version == "2" { // a handler that the first version doesn't have
		botnode.OnRaw(b, "greet", "MESSAGE_CREATE", t.greet)
	}
	if p.Getenv("TESTBOT_SCHEDULE") != "" {
		b.Every("tick", time.Second, func(*botnode.Context) error { return nil })
	}
	return b
}}

// Ping answers like the stock binary's `--builtin ping`. That bot can't be used here, since only the stock binary's
// main can make it.
var Ping = Bot{"ping", func(*Process) *botnode.Bot {
	b := botnode.New()
	botnode.OnRaw(b, "ping", "MESSAGE_CREATE", func(c *botnode.Context) error {
		if word, rest := Words(c); word == "!ping" {
			return c.Reply(strings.TrimSpace("pong " + rest))
		}
		return nil
	}, botnode.Filter(func(raw []byte) bool { return bytes.Contains(raw, []byte("!ping")) }))
	return b
}}

// Words returns the first word of a handler's message, and the rest.
func Words(c *botnode.Context) (first, rest string) {
	first, rest, _ = strings.Cut(jsonscan.String(jsonscan.Get(c.Raw(), "content")), " ")
	return first, rest
}

type talker struct {
	*Process
	version string
	// settings are both secrets, but only the first has a name that suggests a secret.
	settings struct{ Password, Weather string }
}

const (
	// slowCall is how long "!slow" takes: longer than a take-over, and shorter than a handler's timeout.
	slowCall = 20 * time.Second
	// lateDeath is how long "!die-late" runs before it ends its process: longer than a suspect runs alone.
	lateDeath = 3 * time.Second
)

var errAsked = errors.New("asked to fail")

// talk answers messages. If "once" follows the command word, the handler misbehaves only at its first attempt.
func (t *talker) talk(c *botnode.Context) error {
	word, rest := Words(c)
	if rest == "once" && c.Attempt() > 1 {
		word = "!answer"
	}
	switch word {
	case "!ping":
		key := "pings"
		if t.version != "" {
			key = "pings/" + c.Origin().Guild.String()
		}
		if err := c.KV().Add(key, 1); err != nil {
			return err
		}
		return c.Reply("pong " + rest)
	case "!version":
		return c.Reply("version " + t.version)
	case "!answer":
		return c.Reply("done")
	case "!slow": // like a call to a slow service
		select {
		case <-time.After(slowCall):
			return c.Reply("done slowly")
		case <-c.Done():
			return c.Err()
		}
	case "!announce":
		return c.Announce("announced " + rest)
	case "!fail":
		return errAsked
	case "!leak": // like a library whose error contains the URL that it requested
		return fmt.Errorf("GET https://example.org/?key=%s: refused", t.Getenv("TESTBOT_API_KEY"))
	case "!quote":
		err := fmt.Errorf("refused: %q, %s", t.settings.Password, t.settings.Weather)
		c.Logger().Warn("asking with "+t.settings.Password, "code", "asking", "error", err)
		if rest == "panic" {
			panic(err)
		}
		return err
	case "!panic":
		panic("asked to")
	case "!crash": // where botnode can't recover it
		go func() { panic("asked to crash") }()
	case "!hang":
		<-t.Done() // not even its own context ends it
	case "!die":
		t.Exit(Died)
	case "!die-late":
		select {
		case <-time.After(lateDeath):
			t.Exit(Died)
		case <-c.Done():
			return c.Err()
		}
	}
	return nil
}

// greet answers greetings.
func (t *talker) greet(c *botnode.Context) error {
	if word, _ := Words(c); word == "!hello" {
		return c.Reply("hello from " + t.version)
	}
	return nil
}
