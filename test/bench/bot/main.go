// Command bot is the bot that the bench measures. BENCH_WORK says which:
//
//	(empty)  the ordinary bot, with BENCH_HANDLERS further handlers of messages
//	raw      one handler that looks at the JSON of each message
//	write    one write of 100 bytes for each message
//	read     100 reads for each message, each of a key that is there
//	timers   sets timers
//	counters commands that count with one key
//	scans    reads all keys or timers with a prefix, and counts the CPU time
package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"strconv"

	"github.com/disgoorg/disgo/gateway"
	"github.com/tidwall/gjson"

	"github.com/botnode/botnode"
)

// reads is how many keys a handler of "read" reads; there are as many.
const reads = 100

func main() {
	b, err := newBot(os.Getenv("BENCH_HANDLERS"), os.Getenv("BENCH_WORK"))
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench bot:", err)
		os.Exit(1)
	}
	b.Main()
}

func newBot(handlers, work string) (*botnode.Bot, error) {
	b := botnode.New()
	switch work {
	case "":
		further, err := strconv.Atoi(cmp.Or(handlers, "0"))
		if err != nil {
			return nil, fmt.Errorf("BENCH_HANDLERS: %w", err)
		}
		return ordinary(further), nil
	case "timers":
		return timers(), nil
	case "counters":
		return counters(), nil
	case "scans":
		return scans(), nil
	case "raw":
		botnode.OnRaw(b, "bench", "MESSAGE_CREATE", lookRaw)
	case "write":
		botnode.On(b, "bench", write)
	case "read":
		botnode.On(b, "bench", read)
	default:
		return nil, fmt.Errorf("BENCH_WORK: %q is not raw, write, read, timers, counters, scans or empty", work)
	}
	return b, nil
}

// lookRaw is what a handler does that has no use for a message, without decoding it.
func lookRaw(c *botnode.Context) error {
	if gjson.GetBytes(c.Raw(), "content").Str == "" {
		return errors.New("a message without content")
	}
	return nil
}

var value = bytes.Repeat([]byte("x"), 100)

// write writes a key of the message's channel: as many keys as a bot of that many
// channels has, so that the store doesn't grow for ever.
func write(c *botnode.Context, e gateway.EventMessageCreate) error {
	return c.KV().Put(fmt.Sprintf("channel/%d/%d", e.ChannelID, c.Position()%1000), value)
}

// read reads all keys, which the first handler that finds none makes.
func read(c *botnode.Context, _ gateway.EventMessageCreate) error {
	kv := c.KV()
	for i := range reads {
		key := "read/" + strconv.Itoa(i)
		_, err := kv.Get(key)
		if errors.Is(err, botnode.ErrNotFound) {
			err = kv.Put(key, value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
