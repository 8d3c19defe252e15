package cli

import (
	"context"
	"errors"
	"time"

	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
)

// reconnectAfter is how long a command that follows something waits before it asks its node again.
const reconnectAfter = 500 * time.Millisecond

// follower keeps a command going while its node restarts. Until the node has answered once, every error ends the
// command: the address is more likely to be wrong than the node to be restarting.
type follower struct {
	*printer
	reached bool // the node has answered once
	lost    bool // the user was told that the connection is lost, and it isn't back yet
}

// answered records that the node has answered.
func (f *follower) answered() {
	if f.lost {
		f.warnf("reconnected to the node\n")
	}
	f.reached = true
	f.lost = false
}

// retry is called after a request has failed with err. It waits and returns nil if the request should be repeated, and
// returns an error otherwise.
func (f *follower) retry(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if !f.reached || isPermanent(err) {
		return err
	}
	if !f.lost {
		f.warnf("%s; trying again until interrupted\n", visible(err.Error()))
	}
	f.lost = true
	return pause.For(ctx, reconnectAfter)
}

// ask calls request, within readTimeout each time, until it succeeds or retry gives up.
func (f *follower) ask(ctx context.Context, request func(context.Context) error) error {
	for {
		once, cancel := context.WithTimeout(ctx, readTimeout)
		err := request(once)
		cancel()
		if err == nil {
			f.answered()
			return nil
		}
		if err := f.retry(ctx, err); err != nil {
			return err
		}
	}
}

// isPermanent is true for errors that waiting won't cure.
func isPermanent(err error) bool {
	for _, lasting := range []error{
		errs.ErrUnauthorized, errs.ErrForbidden, errs.ErrBadRequest, errs.ErrBotRequired, errs.ErrUnknownBot,
		errs.ErrRefused,
	} {
		if errors.Is(err, lasting) {
			return true
		}
	}
	return false
}
