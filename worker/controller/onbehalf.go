package controller

import (
	"context"
	"maps"
	"strconv"
	"strings"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// A listener may have code run in the other processes of a sharded bot, with broadcastEval. The requests of that code
// are made on behalf of the listener's event, which the copy that makes them doesn't run. They still get names that are
// derived from the event, so that a rerun of the event sends none of them twice.

// foreignRun is one run of an event, on whose behalf a copy makes requests.
type foreignRun struct {
	pos  uint64
	name string
}

// foreignAttempt has the requests of a foreignRun. It lasts until the worker has finished the event.
type foreignAttempt struct {
	*rest.Attempt
	guild discord.Snowflake
}

// attemptOnBehalf returns the attempt for a request whose link.HeaderEvent names a foreignRun. It returns nil for any
// other request, and if the event is finished.
func (c *Copy) attemptOnBehalf(ctx context.Context, header string) (attempt *rest.Attempt) {
	position, name, isOnBehalf := strings.Cut(header, link.OnBehalf)
	pos, err := strconv.ParseUint(position, 10, 64)
	if !isOnBehalf || err != nil {
		return nil
	}
	h := c.host
	h.syncTo(ctx, c.ref.Bot, pos)
	e := h.recentEvent(c.ref.Bot, pos)
	byContent := c.matchesByContent()
	run := foreignRun{pos, name}
	h.viewLocked(func(s *fsm.State) {
		b := s.Bot(c.ref.Bot)
		if e == nil || b == nil || !b.HasParts() || !b.WorkerAwaits(e.Guild, pos) {
			return
		}
		if c.foreign[run].Attempt == nil {
			// The name has the part, since several parts may make the same request for one event.
			c.foreign[run] = foreignAttempt{guild: e.Guild, Attempt: rest.NewAttempt(rest.AttemptOptions{
				Bot: c.ref.Bot, SID: e.Stream(), Seq: uint64(e.S), Event: pos,
				Handler: fsm.ConsumerHandler + c.ref.Consumer + " eval", Gate: (&copyTransport{copy: c}).checkMayWrite,
				ReplaceNonces: true, ByContent: byContent,
			})}
		}
		attempt = c.foreign[run].Attempt
	})
	return attempt
}

// dropFinishedForeignRuns releases the attempts of events that can't run again. Host.mu is held.
func (c *Copy) dropFinishedForeignRuns(s *fsm.State) {
	maps.DeleteFunc(c.foreign, func(run foreignRun, attempt foreignAttempt) bool {
		b := s.Bot(c.ref.Bot)
		isFinished := b == nil || !b.WorkerAwaits(attempt.guild, run.pos)
		if isFinished {
			attempt.Discard()
		}
		return isFinished
	})
}

// openAttempts returns the attempts of all unfinished events for which the copy has made requests. Host.mu is held.
func (c *Copy) openAttempts() (attempts []*rest.Attempt) {
	for _, attempt := range c.attempts {
		attempts = append(attempts, attempt)
	}
	for _, attempt := range c.foreign {
		attempts = append(attempts, attempt.Attempt)
	}
	return attempts
}
