package discordcheck

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/shard/protocol"
)

// compareSessions replaces a session as resharding does (docs/design/succession.md).
func (c *checker) compareSessions(ctx context.Context) (string, error) {
	old, err := c.sessions.live(ctx)
	if err != nil {
		return "", err
	}
	if err := c.sessions.identify(ctx); err != nil {
		return "", err
	}
	next := c.sessions.current
	deleted, err := c.causeDeletion(ctx)
	if err != nil {
		return "", err
	}
	var copies [2]event
	for i, s := range []*session{old, next} {
		if copies[i], err = s.conn.await(ctx, timeout, deleted); err != nil {
			return "", required(fmt.Sprintf("an event in session %d of 2", i+1), err)
		}
	}
	if copies[0].fingerprint != copies[1].fingerprint {
		return "", failf("two sessions got different payloads for one event")
	}
	apart := copies[0].at.Sub(copies[1].at).Abs().Round(time.Millisecond)
	seen := fmt.Sprintf("two sessions of a shard got the same event, %s apart", apart)
	if limit := protocol.DefaultTiming().Apart; apart > limit {
		return "", failf("%s: more than %s", seen, limit)
	}
	old.close()
	return seen, c.requireEvent(ctx, next, "an event after the other session's end")
}

// causeDeletion causes an event whose fingerprint covers the whole payload, unlike an edit's.
func (c *checker) causeDeletion(ctx context.Context) (matcher, error) {
	m, err := c.sendNew(ctx)
	if err != nil {
		return nil, err
	}
	_, err = c.api.do(ctx, http.MethodDelete, m.path, nil)
	return about(discord.EventMessageDelete, m.id), err
}
