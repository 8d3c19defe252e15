package discordcheck

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/events/deferral"
)

const errNotDeferred = skip("it needs a deferred click")

// click is the interaction that the user has caused, and how far its answer has come.
type click struct {
	session           *session // nil without a click
	at                time.Time
	token             string
	callback, webhook string // paths
	deferred, edited  bool
	id, user          string
	// response is Discord's response to the deferral.
	response gjson.Result
	// followUp holds the follow-up message twice: as Discord returned it on creation, and as it was fetched later.
	followUp []gjson.Result
}

func (k *click) original() string { return k.webhook + "/messages/@original" }

// askForClick posts a button, and waits for the user to click it. It ignores all other interactions, which are meant
// for the bot itself.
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
		session: s, at: e.at, token: token, id: e.data.Get("id").Str, user: e.data.Get("member.user.id").Str,
		callback: fmt.Sprintf("/interactions/%s/%s/callback", e.data.Get("id").Str, token),
		webhook:  fmt.Sprintf("/webhooks/%s/%s", e.data.Get("application_id").Str, token),
	}
}

// deferLate defers the click at the last moment at which a node would. It then checks that the deferral can be found,
// as a node that takes over would have to find it.
func (c *checker) deferLate(ctx context.Context) (string, error) {
	if err := c.askForClick(ctx); err != nil {
		return "", err
	}
	distance := c.api.transport.Distance()
	id, _ := discord.ParseSnowflake(c.click.id) // without an id, the wait counts from when the click was read
	if err := pause.For(ctx, distance.Wait(deferral.Latest, id, c.click.at)-time.Since(c.click.at)); err != nil {
		return "", err
	}
	step := fmt.Sprintf("a deferral %s after the click (round trip: %s)",
		since(c.click.at), distance.RoundTrip.Round(time.Millisecond))
	withResponse := c.click.callback + "?with_response=true"
	response, err := c.api.do(ctx, http.MethodPost, withResponse, object{"type": deferral.Deferred})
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
	c.click.response = response
	m, err := c.api.do(ctx, http.MethodGet, c.click.original(), nil)
	if err != nil {
		return "", required("fetching the deferral", err)
	}
	if m.Get("flags").Int()&deferral.FlagLoading == 0 {
		return "", failf("the deferral lacks the flag LOADING")
	}
	return step + " was accepted", nil
}

// readDeferralResponse checks Discord's response to a deferral. If a node has already deferred for a bot, it answers
// the bot's own deferral with a made-up response, which has to look like the real response.
func (c *checker) readDeferralResponse(context.Context) (string, error) {
	if !c.click.deferred {
		return "", errNotDeferred
	}
	resource := c.click.response.Get("resource")
	if resource.Get("message.flags").Int()&deferral.FlagLoading == 0 {
		return "", failf("the response to a deferral lacks its message")
	}
	if kind := resource.Get("type").Int(); kind != deferral.Message {
		return "", failf("the response to a deferral has a resource of the type %d", kind)
	}
	return "the response to a deferral has its message", nil
}

func (c *checker) answerAgain(ctx context.Context) (string, error) {
	if !c.click.deferred {
		return "", errNotDeferred
	}
	_, err := c.api.do(ctx, http.MethodPost, c.click.callback, object{"type": deferral.Deferred})
	if err == nil {
		return "", failf("a second answer to the click was accepted")
	}
	code := refusalOf(err).code
	if !rest.RefusesLateAnswer(code) {
		return "", required("a second answer "+since(c.click.at)+" after the click", err)
	}
	return fmt.Sprintf("a second answer was refused with code %d", code), nil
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
	fetched, err := c.api.do(ctx, http.MethodGet, hook+"/messages/"+m.Get("id").Str, nil)
	if err != nil {
		return "", required("fetching the follow-up after the first answer's deletion", err)
	}
	c.click.followUp = []gjson.Result{m, fetched}
	return "a private follow-up replaced the public answer", nil
}

// readFollowUpCause derives a follow-up's field "interaction" as a node does.
func (c *checker) readFollowUpCause(context.Context) (string, error) {
	if c.click.followUp == nil {
		return "", skip("it needs the follow-up")
	}
	for _, m := range c.click.followUp {
		field := gjson.ParseBytes(deferral.InteractionField([]byte(m.Raw)))
		if field.Get("id").Str != c.click.id || field.Get("user.id").Str != c.click.user {
			return "", failf("a follow-up doesn't name its interaction and its user")
		}
	}
	return "a follow-up names its interaction and its user, also after the first answer's deletion", nil
}
