//go:build unix

package chaos

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/botnode/botnode/internal/testkit/testbot"
)

// judgeExpired checks that no handler in Go has taken effect for a command that had expired when its run began.
// judgeFailedCommits is for the runs that began in time.
func (c *commands) judgeExpired(ctx context.Context) {
	acknowledged := c.acknowledged()
	beginnings := c.r.keys(ctx, testbot.BeganPrefix)
	for _, x := range c.all {
		if acknowledged[x.id] || !x.delivered {
			continue
		}
		c.r.result.expired++
		stored, hasTakenEffect := beginnings[testbot.BeganPrefix+strconv.Itoa(x.n)]
		if !hasTakenEffect {
			continue
		}
		ms, err := strconv.ParseInt(stored, 10, 64)
		if err != nil {
			c.r.violate("the beginning of /%s %d: %v", x.name, x.n, err)
			continue
		}
		age := time.UnixMilli(ms).Sub(x.at)
		if age > answerWindow && !c.r.clockWasWrong(span{x.at, x.at.Add(answerWindow)}) {
			c.r.violate("/%s %d of %.1fs has expired, and a run that began %v after its user's action has taken effect",
				x.name, x.n, c.r.since(x.at), age)
			c.logRequests(x)
		}
	}
}

// clockWasWrong reports whether a run in a span of time may have read a clock that had jumped.
func (r *run) clockWasWrong(s span) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.records, func(x record) bool {
		return x.kind.clock && x.begun.Before(s.to) && x.end.Add(second).After(s.from)
	})
}
