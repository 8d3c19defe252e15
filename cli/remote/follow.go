package remote

import (
	"context"
	"errors"
	"time"

	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
)

// reconnectAfter is how long a command that follows something waits before it asks its node again.
const reconnectAfter = 500 * time.Millisecond

// Follower keeps a command going while its node restarts. Until the node has answered once, every error ends the
// command: the address is more likely to be wrong than the node to be restarting.
type Follower struct {
	*terminal.Printer
	Reached bool // the node has answered once
	lost    bool // the user was told that the connection is lost, and it isn't back yet
}

// Answered records that the node has answered.
func (f *Follower) Answered() {
	if f.lost {
		f.Warnf("reconnected to the node\n")
	}
	f.Reached = true
	f.lost = false
}

// Retry is called after a request has failed with err. It waits and returns nil if the request should be repeated, and
// returns an error otherwise.
func (f *Follower) Retry(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if !f.Reached || IsPermanent(err) {
		return err
	}
	if !f.lost {
		f.Warnf("%s; trying again until interrupted\n", terminal.Visible(err.Error()))
	}
	f.lost = true
	return pause.For(ctx, reconnectAfter)
}

// Ask calls request, within ReadTimeout each time, until it succeeds or retry gives up.
func (f *Follower) Ask(ctx context.Context, request func(context.Context) error) error {
	for {
		once, cancel := context.WithTimeout(ctx, ReadTimeout)
		err := request(once)
		cancel()
		if err == nil {
			f.Answered()
			return nil
		}
		if err := f.Retry(ctx, err); err != nil {
			return err
		}
	}
}

// IsPermanent is true for errors that waiting won't cure.
func IsPermanent(err error) bool {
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
