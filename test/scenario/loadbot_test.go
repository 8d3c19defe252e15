//go:build unix

package scenario

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	disgo "github.com/disgoorg/disgo/discord"
	disgorest "github.com/disgoorg/disgo/rest"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/shard"
)

// load is what is to be sent.
type load struct {
	Channels []sim.ID
	// Rate is messages a second of this node; Seconds is for how long.
	Rate    int
	Seconds int
	// Patience is how long a message may wait, in seconds.
	Patience int
}

// outcome is what became of it.
type outcome struct {
	Offered int
	Sent    int
	// Refused counts those that would have had to wait for too long.
	Refused int
	// Quiet counts those that weren't sent since the node had lost its leader.
	Quiet  int
	Errors []string
}

// loadBot sends messages from its node as fast as the file LOADBOT_LOAD says, once that is there. It writes the outcome
// beside the file, with the node's LOADBOT_ID as the extension.
var loadBot = testbot.Bot{Name: "load", New: func(p *testbot.Process) *botnode.Bot {
	b, path, id := botnode.New(), p.Getenv("LOADBOT_LOAD"), p.Getenv("LOADBOT_ID")
	go func() {
		var l load
		if pause.Poll(p, 20*time.Millisecond, func() bool { return readJSON(path, &l) == nil }) == nil {
			_ = writeJSON(path+"."+id, send(b, id, l)) // the test misses the file
		}
	}()
	return b
}}

func readJSON(path string, v any) error {
	raw, err := os.ReadFile(path)
	return errors.Join(err, json.Unmarshal(raw, v))
}

func writeJSON(path string, v any) error {
	raw, err := json.Marshal(v)
	return errors.Join(err, os.WriteFile(path, raw, 0o600))
}

// send sends the messages, the channels in turn.
func send(b *botnode.Bot, id string, l load) (out outcome) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	tick := time.NewTicker(time.Second / time.Duration(l.Rate))
	defer tick.Stop()
	for i := range l.Rate * l.Seconds {
		<-tick.C
		out.Offered++
		wg.Go(func() {
			err := sendOne(b, snowflake.ID(l.Channels[i%len(l.Channels)]), fmt.Sprintf("load %s %d", id, i),
				time.Duration(l.Patience)*time.Second)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err == nil:
				out.Sent++
			case errors.Is(err, rest.ErrRateLimited), errors.Is(err, context.DeadlineExceeded):
				out.Refused++
			case errors.Is(err, shard.ErrNotFresh):
				out.Quiet++
			default:
				out.Errors = append(out.Errors, err.Error())
			}
		})
	}
	wg.Wait()
	return out
}

func sendOne(b *botnode.Bot, channel snowflake.ID, text string, patience time.Duration) error {
	api, err := b.REST()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	_, err = api.CreateMessage(channel, disgo.MessageCreate{Content: text}, disgorest.WithCtx(ctx))
	return err
}
