package discordcheck

import (
	"context"
	"fmt"
	"time"
)

// orderSamples is how many changes compareOrder makes. Discord's rate limit allows five edits at once.
const orderSamples = 5

// compareOrder reports how often the event of a change arrives before the response to its request. Discord promises no
// order, so neither order is a failure.
func (c *checker) compareOrder(ctx context.Context) (string, error) {
	s, err := c.sessions.live(ctx)
	if err != nil {
		return "", err
	}
	early := 0
	var longestLag time.Duration
	for range orderSamples {
		isItsEvent, err := c.causeEvent(ctx)
		respondedAt := time.Now()
		if err != nil {
			return "", err
		}
		e, err := s.conn.await(ctx, timeout, isItsEvent)
		if err != nil {
			return "", required("the event of the bot's own edit", err)
		}
		lag := e.at.Sub(respondedAt)
		if lag <= 0 {
			early++
		}
		longestLag = max(longestLag, lag)
	}
	report := fmt.Sprintf("%d of %d events came before their responses", early, orderSamples)
	if early < orderSamples {
		report += fmt.Sprintf(", and the others up to %s after: a bot's cache may lack a change that it has just made",
			max(longestLag.Round(time.Millisecond), time.Millisecond))
	}
	return report, nil
}
