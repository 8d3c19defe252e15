package rest

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"strings"

	"github.com/botnode/botnode/internal/events/component"
	"github.com/botnode/botnode/internal/events/deferral"
)

// ChannelFallback is a transport for the requests of an interaction that a node has deferred in public. A moderator may
// delete that deferral's message, and Discord then refuses every follow-up (api-docs#3087). The program hasn't made the
// deferral, so it expects no such error.
//
// A refused follow-up is sent as an ordinary message to the channel, and so are later requests about it. If it is
// private, or the bot may not write there, it stays "unseen": the program gets a success, and users get nothing. An
// unseen message has the interaction's id, by which any node recognizes it.
type ChannelFallback struct {
	deferral.Interaction
	// API is the base URL of Discord's routes.
	API  string
	Next http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (f ChannelFallback) RoundTrip(req *http.Request) (*http.Response, error) {
	_, below, hasToken := strings.Cut(req.URL.Path, "/"+f.Token)
	isFollowUp := below == "" && req.Method == http.MethodPost
	isAboutFollowUp := path.Dir(below) == "/messages" && isID(path.Base(below))
	if !hasToken || (!isFollowUp && !isAboutFollowUp) {
		return f.Next.RoundTrip(req)
	}
	ctx := req.Context()
	req = req.Clone(ctx) // reading the body replaces it
	body, err := readContent(req)
	if err != nil {
		return nil, err
	}
	if below == messagePath(f.ID) {
		if req.Method == http.MethodDelete {
			return respond(nil, nil)
		}
		return respond(f.unseen(body), nil)
	}
	res, err := f.Next.RoundTrip(req)
	if err != nil || !saysUnknownMessage(res) {
		return res, err
	}
	_ = res.Body.Close()
	if isFollowUp {
		return respond(f.post(ctx, body))
	}
	return respond(f.inChannel(ctx, req.Method, below, body))
}

// post sends a follow-up to the channel if it may be shown there, and returns the message for the program.
func (f ChannelFallback) post(ctx context.Context, body content) ([]byte, error) {
	mayBePrivate := decodeObject(body.payload) == nil || deferral.Private(body.payload) || f.OnlyPrivate
	if mayBePrivate {
		return f.unseen(body), nil
	}
	sent, err := f.inChannel(ctx, http.MethodPost, "/messages", body)
	if status, _ := refusalOf(err); status == http.StatusForbidden || status == http.StatusNotFound {
		return f.unseen(body), nil
	}
	return sent, err
}

// inChannel sends a request to a path below the interaction's channel.
func (f ChannelFallback) inChannel(ctx context.Context, method, below string, body content) ([]byte, error) {
	body = body.changed(func(message map[string]any) {
		// By default an answer pings only users, but a message in a channel also pings roles and everyone.
		if message["allowed_mentions"] == nil {
			message["allowed_mentions"] = json.RawMessage(`{"parse":["users"]}`)
		}
	})
	sender := Late{API: f.API, Transport: f.Next}
	sent, err := sender.request(ctx, method, fmt.Sprintf("/channels/%d%s", f.Channel, below), body)
	if len(sent) == 0 {
		return nil, err
	}
	return sent, err
}

// unseen makes up the message that Discord would have made of a private follow-up.
func (f ChannelFallback) unseen(body content) []byte {
	none := []any{}
	message := map[string]any{
		"id": f.ID, "type": 0, "channel_id": f.Channel, "timestamp": f.ID.Time().UTC().Format(timestampLayout),
		"webhook_id": f.Application, // keeps libraries from caching the author
		"author": map[string]any{
			"id": f.Application, "username": "bot", "discriminator": "0000", "avatar": nil, "bot": true,
			"global_name": nil, "primary_guild": nil, "flags": 0, "public_flags": 0,
		},
		"content": "", "embeds": none, "components": none, "attachments": none, "mentions": none, "mention_roles": none,
		"flags": deferral.FlagPrivate | body.get("flags").Int()&deferral.EditFlags, "edited_timestamp": nil,
		"application_id": f.Application,
		"tts":            false, "pinned": false, "mention_everyone": false,
	}
	given := decodeObject(body.payload)
	for _, field := range []string{"content", "embeds", "components"} {
		if given[field] != nil {
			message[field] = given[field]
		}
	}
	embeds, _ := message["embeds"].([]any)
	for _, embed := range embeds {
		if fields, isObject := embed.(map[string]any); isObject {
			fields["type"] = "rich"
		}
	}
	for i, c := range component.All(message["components"]) {
		if c["id"] == nil { // Discord numbers those that have no id
			c["id"] = i + 1
		}
	}
	raw, _ := json.Marshal(message) // can't fail: these are plain values
	return raw
}

// timestampLayout is how Discord writes times. Python before 3.11 reads no "Z".
const timestampLayout = "2006-01-02T15:04:05.000000-07:00"

// saysUnknownMessage reports whether a response is Discord's error "Unknown Message". Its body can still be read.
func saysUnknownMessage(res *http.Response) bool {
	if res.StatusCode != http.StatusNotFound {
		return false
	}
	code, _ := errorCode(res)
	return code == codeUnknownMessage
}
