package discordcheck

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/deferral"
	"github.com/botnode/botnode/internal/pause"
)

const errNotDeferred = skip("it needs a deferred click")

// click is the interaction that the user has caused, and how far its answer has come.
type click struct {
	session           *session // nil without a click
	at                time.Time
	token             string
	callback, webhook string // paths
	deferred, edited  bool
}

func (k *click) original() string { return k.webhook + "/messages/@original" }

// askForClick shows a button. Interactions with anything else are the bot's own business.
func (c *checker) askForClick(ctx context.Context) error {
	if c.ClickTimeout == 0 {
		return skip("--click-timeout is 0")
	}
	app, err := c.api.do(ctx, http.MethodGet, "/applications/@me", nil)
	if err != nil {
		return err
	}
	if app.Get("interactions_endpoint_url").Str != "" {
		return skip("the application has an Interactions Endpoint URL, so botnode gets no interactions")
	}
	s, err := c.sessions.live(ctx)
	if err != nil {
		return err
	}
	id := rest.RandomNonce()
	button := object{"type": 2, "style": 1, "label": "Check", "custom_id": id}
	row := object{"type": 1, "components": []object{button}}
	body := object{"content": "Click once. The answer takes three minutes.", "components": []object{row}}
	if _, err := c.send(ctx, id, body); err != nil {
		return err
	}
	c.Prompt(fmt.Sprintf("click the button \"Check\" in the channel within %s", c.ClickTimeout))
	e, err := s.conn.await(ctx, c.ClickTimeout, func(e event) bool {
		return e.kind == discord.EventInteractionCreate && e.data.Get("data.custom_id").Str == id
	})
	if errors.Is(err, errSilent) {
		return skip(fmt.Sprintf("no click arrived within %s", c.ClickTimeout))
	}
	if err == nil {
		c.click = newClick(s, e)
	}
	return err
}

func newClick(s *session, e event) click {
	token := e.data.Get("token").Str
	return click{
		session: s, at: e.at, token: token,
		callback: fmt.Sprintf("/interactions/%s/%s/callback", e.data.Get("id").Str, token),
		webhook:  fmt.Sprintf("/webhooks/%s/%s", e.data.Get("application_id").Str, token),
	}
}

// deferLate defers as late as a node does, and looks for the deferral as another node would.
func (c *checker) deferLate(ctx context.Context) (string, error) {
	if err := c.askForClick(ctx); err != nil {
		return "", err
	}
	if err := pause.For(ctx, deferral.After-time.Since(c.click.at)); err != nil {
		return "", err
	}
	step := fmt.Sprintf("a deferral %s after the click", since(c.click.at))
	_, err := c.api.do(ctx, http.MethodPost, c.click.callback, object{"type": deferral.Deferred})
	if refusalOf(err).code == rest.CodeAcknowledged {
		return "", skip("another program with this token has answered the click")
	}
	if !is[refusal](err) {
		c.api.track(c.click.original())
	}
	if err != nil {
		return "", required(step, err)
	}
	c.click.deferred = true
	m, err := c.api.do(ctx, http.MethodGet, c.click.original(), nil)
	if err != nil {
		return "", required("fetching the deferral", err)
	}
	if m.Get("flags").Int()&deferral.FlagLoading == 0 {
		return "", failf("the deferral lacks the flag LOADING")
	}
	return step + " was accepted", nil
}

func (c *checker) answerAgain(ctx context.Context) (string, error) {
	if !c.click.deferred {
		return "", errNotDeferred
	}
	_, err := c.api.do(ctx, http.MethodPost, c.click.callback, object{"type": deferral.Deferred})
	if err == nil {
		return "", failf("a second answer to the click was accepted")
	}
	if refusalOf(err).code != rest.CodeAcknowledged {
		return "", required("a second answer "+since(c.click.at)+" after the click", err)
	}
	return "a second answer was refused as already acknowledged", nil
}

func (c *checker) replayClick(ctx context.Context) (string, error) {
	s := c.click.session
	if s == nil {
		return "", skip("it needs a click")
	}
	s.conn.cut()
	_, err := c.replay(ctx, s, s.committed.Load(), 0)
	return "the click was replayed on another connection", err
}

func (c *checker) answerLate(ctx context.Context) (string, error) {
	if !c.click.deferred {
		return "", errNotDeferred
	}
	step := "an answer " + since(c.click.at) + " after the click"
	stub := object{"content": deferral.Stub, "flags": deferral.StubFlag}
	m, err := c.api.do(ctx, http.MethodPatch, c.click.original(), stub)
	if err != nil {
		return "", required(step, err)
	}
	flags := int(m.Get("flags").Int())
	if flags&deferral.FlagLoading != 0 || !deferral.IsStub(m.Get("content").Str, flags) {
		return "", failf("%s isn't shown as it was sent: its flags are %d", step, flags)
	}
	c.click.edited = true
	return step + " replaced the deferral", nil
}

// followUp answers a public deferral privately, in the order that deferral.Stub describes.
func (c *checker) followUp(ctx context.Context) (string, error) {
	if !c.click.edited {
		return "", skip("it needs the late answer")
	}
	hook := c.click.webhook
	m, err := c.api.create(ctx, hook, hook, object{"content": noticeText, "flags": deferral.FlagPrivate})
	if err != nil {
		return "", required("a follow-up", err)
	}
	if !deferral.Private([]byte(m.Raw)) {
		return "", failf("a private follow-up to a public deferral was public")
	}
	if _, err := c.api.do(ctx, http.MethodDelete, c.click.original(), nil); err != nil {
		return "", required("deleting the first answer", err)
	}
	if _, err := c.api.do(ctx, http.MethodGet, hook+"/messages/"+m.Get("id").Str, nil); err != nil {
		return "", required("fetching the follow-up after the first answer's deletion", err)
	}
	return "a private follow-up replaced the public answer", nil
}
