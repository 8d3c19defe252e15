package testbot

import (
	"errors"
	"os"
	"strconv"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/internal/base/pause"
)

// Stuck has handlers that hang, as if their database were gone, until the file exists that STUCKBOT_OPEN names. Then
// they count the messages, and add up the numbers in them. With STUCKBOT_FAILS they fail at once instead of hanging,
// and their events become dead letters.
var Stuck = Bot{"stuck", func(p *Process) *botnode.Bot {
	isOpen := func() bool {
		_, err := os.Stat(p.Getenv("STUCKBOT_OPEN"))
		return err == nil
	}
	opened := make(chan struct{})
	go func() {
		_ = pause.Poll(p, 100*time.Millisecond, isOpen) // the handlers also end with the process
		close(opened)
	}()
	fails := p.Getenv("STUCKBOT_FAILS") != ""
	retries := 1000
	if fails {
		retries = 0
	}
	b := botnode.New()
	botnode.OnRaw(b, "save", "MESSAGE_CREATE", func(c *botnode.Context) error {
		if !fails {
			<-opened // not even its context ends it
		} else if !isOpen() {
			return errAsked
		}
		_, number := Words(c)
		n, err := strconv.ParseInt(number, 10, 64)
		return errors.Join(err, c.KV().Add("messages", 1), c.KV().Add("numbers", n))
	}, botnode.Retries(retries, 100*time.Millisecond))
	return b
}}
