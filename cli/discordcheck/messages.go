package discordcheck

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/base/pause"
)

const (
	noticeText = "botnode is checking Discord, and will delete this message."
	// nonceAge is how long Discord is assumed to remember a nonce. Its documentation says "a few minutes"
	// (resources/message.mdx, enforce_nonce), and two is the least that this can mean.
	nonceAge = 2 * time.Minute
)

// message is a message that this run has sent to the channel.
type message struct {
	id, path, nonce string
	at              time.Time
}

func (c *checker) sendNew(ctx context.Context) (message, error) {
	return c.send(ctx, rest.RandomNonce(), object{"content": noticeText})
}

func (c *checker) send(ctx context.Context, nonce string, body object) (message, error) {
	body["nonce"] = nonce
	body["enforce_nonce"] = true
	channel := "/channels/" + c.Channel.String()
	m, err := c.api.create(rest.Safe(ctx), channel, channel+"/messages", body)
	if err != nil {
		return message{}, err
	}
	id := m.Get("id").Str
	return message{id: id, path: channel + "/messages/" + id, nonce: nonce, at: time.Now()}, nil
}

// causeEvent makes Discord send an event, and returns a matcher for the event. It edits this run's notice in the
// channel, because an edit notifies nobody. A bot sees its own texts without the Message Content intent.
func (c *checker) causeEvent(ctx context.Context) (matcher, error) {
	c.edits++
	text := fmt.Sprintf("%s Step %d.", noticeText, c.edits)
	_, err := c.api.do(ctx, http.MethodPatch, c.notice.path, object{"content": text})
	updated := about(discord.EventMessageUpdate, c.notice.id)
	return func(e event) bool { return updated(e) && e.data.Get("content").Str == text }, err
}

func (c *checker) echoNonce(ctx context.Context) (string, error) {
	s, err := c.sessions.live(ctx)
	if err != nil {
		return "", err
	}
	m, err := c.sendNew(ctx)
	if err != nil {
		return "", err
	}
	e, err := s.conn.await(ctx, timeout, about(discord.EventMessageCreate, m.id))
	if err != nil {
		return "", required("the event of the bot's own message", err)
	}
	if e.data.Get("nonce").Str != m.nonce {
		return "", failf("the event of the bot's own message lacks its nonce")
	}
	return "the event of the bot's own message has its nonce", nil
}

func (c *checker) repeatNonce(ctx context.Context) (_ string, err error) {
	if c.repeated, err = c.sendNew(ctx); err != nil {
		return "", err
	}
	return c.sendAgain(ctx, "at once")
}

func (c *checker) repeatOldNonce(ctx context.Context) (string, error) {
	if c.repeated.id == "" {
		return "", skip("the first message wasn't sent")
	}
	if err := pause.For(ctx, nonceAge-time.Since(c.repeated.at)); err != nil {
		return "", err
	}
	return c.sendAgain(ctx, "after "+since(c.repeated.at))
}

// sendAgain repeats a nonce with a different text, as the second run of a handler may, and checks that Discord creates
// no second message.
func (c *checker) sendAgain(ctx context.Context, when string) (string, error) {
	step := "a nonce repeated " + when
	m, err := c.send(ctx, c.repeated.nonce, object{"content": noticeText + " This is a repeat."})
	if err != nil {
		return "", required(step, err)
	}
	if m.id != c.repeated.id {
		return "", failf("%s created a second message", step)
	}
	return step + " returned the first message", nil
}

func (c *checker) countLimited(context.Context) (string, error) {
	sent := c.api.sent.Load()
	limited := c.api.limited.Load()
	if limited > 0 {
		return "", failf("%d of %d requests got a 429 within the announced limits", limited, sent)
	}
	return fmt.Sprintf("none of %d requests got a 429", sent), nil
}

func since(t time.Time) string { return time.Since(t).Round(time.Second).String() }
