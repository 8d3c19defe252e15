package restclient

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"

	dgo "github.com/disgoorg/disgo/discord"
	disgorest "github.com/disgoorg/disgo/rest"
	"github.com/disgoorg/snowflake/v2"
	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/events/component"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// usersOnly is the allowed_mentions of a message if neither the message nor the bot sets any.
const usersOnly = `{"parse":["users"],"replied_user":true}`

// placeholder is the allowed_mentions that disgo writes under the option MentionsUnset.
const placeholder = `{"parse":["users"],"roles":["1"],"users":null,"replied_user":true}`

// MentionsUnset is the option that every disgo client needs on top of Mentions. disgo can't be told to leave
// allowed_mentions out, so it writes a placeholder that Mentions replaces. The placeholder names a role that can't
// exist, so no author writes the same. If it reaches Discord, it pings users only.
func MentionsUnset() disgorest.ConfigOpt {
	return disgorest.WithDefaultAllowedMentions(dgo.AllowedMentions{
		Parse: []dgo.AllowedMentionType{dgo.AllowedMentionTypeUsers}, Roles: []snowflake.ID{1}, RepliedUser: true,
	})
}

// Mentions gives allowed_mentions to every message and edit that has none. Without that field Discord pings
// whatever a user's text names.
type Mentions struct {
	field        []byte      // an object whose only field is allowed_mentions
	onSuppressed func()      // nil if the bot has chosen whom it pings
	reported     atomic.Bool // onSuppressed was called
}

// NewMentions returns a Mentions whose default is allowed. If allowed is nil, only users are pinged, and onSuppressed
// is called for the first message that would have pinged a role or everyone.
func NewMentions(allowed *dgo.AllowedMentions, onSuppressed func()) *Mentions {
	value := []byte(usersOnly)
	if allowed != nil {
		value, _ = json.Marshal(allowed) // texts, ids and a bool can't fail
		onSuppressed = nil
	}
	return &Mentions{field: objectOf("allowed_mentions", value), onSuppressed: onSuppressed}
}

func objectOf(name string, value []byte) []byte {
	return []byte(`{"` + name + `":` + string(value) + "}")
}

// messagePath matches the routes whose POST or PATCH has a message. Its two groups match the routes where the message
// is nested in a field of the body: a forum's post, and an interaction's answer.
var messagePath = regexp.MustCompile(`/(?:channels/\d+/(?:messages(?:/\d+)?|(threads))` +
	`|webhooks/\d+/[^/]+(?:/messages/[^/]+)?|interactions/\d+/[^/]+/(callback))/?$`)

// Wrap returns a transport that applies the default, and sends through next.
func (m *Mentions) Wrap(next http.RoundTripper) http.RoundTripper {
	return transportFunc(func(req *http.Request) (*http.Response, error) {
		mayHaveMessage := req.Method == http.MethodPost || req.Method == http.MethodPatch
		if req.Body == nil || !mayHaveMessage {
			return next.RoundTrip(req)
		}
		route := messagePath.FindStringSubmatch(req.URL.Path)
		if route == nil {
			return next.RoundTrip(req)
		}
		edit := m.inMessage
		switch {
		case route[1] != "":
			edit = m.inPost
		case route[2] != "":
			edit = m.inAnswer
		}
		req, err := withPayload(req, edit)
		if err != nil {
			return nil, err
		}
		return next.RoundTrip(req)
	})
}

// inMessage adds the default to a message, unless the message has its own allowed_mentions. An edit without text stays
// as it is, because an edit of another user's message may contain only the flags.
func (m *Mentions) inMessage(message []byte) []byte {
	own := jsonscan.Get(message, "allowed_mentions")
	hasText := jsonscan.Get(message, "content") != nil || jsonscan.Get(message, "components") != nil
	unset := own == nil || jsonscan.IsNull(own)
	lacks := hasText && unset
	if !lacks && string(own) != placeholder {
		return message
	}
	if m.onSuppressed != nil && !m.reported.Load() && namesGroup(message) && !m.reported.Swap(true) {
		m.onSuppressed()
	}
	return jsonscan.Merge(nil, message, m.field, nil)
}

func (m *Mentions) inPost(post []byte) []byte { return m.inField(post, "message") }

func (m *Mentions) inAnswer(answer []byte) []byte {
	if kind, _ := jsonscan.Int(jsonscan.Get(answer, "type")); kind == int64(dgo.InteractionResponseTypeModal) {
		return answer // a modal has components, but is not a message
	}
	return m.inField(answer, "data")
}

func (m *Mentions) inField(object []byte, name string) []byte {
	message := jsonscan.Get(object, name)
	if message == nil {
		return object
	}
	return jsonscan.Merge(nil, object, objectOf(name, m.inMessage(message)), nil)
}

// namesGroup reports whether the text of a message or a component mentions a role, @everyone or @here.
func namesGroup(message []byte) bool {
	texts := []string{jsonscan.String(jsonscan.Get(message, "content"))}
	for _, c := range component.All(gjson.GetBytes(message, "components").Value()) {
		text, _ := c["content"].(string)
		texts = append(texts, text)
	}
	all := strings.Join(texts, " ")
	return strings.Contains(all, "@everyone") || strings.Contains(all, "@here") || strings.Contains(all, "<@&")
}

// withPayload returns a copy of a request whose JSON has been changed by edit. It closes the request's body.
func withPayload(req *http.Request, edit func([]byte) []byte) (*http.Request, error) {
	var body []byte
	out := *req
	kind, params, err := mime.ParseMediaType(req.Header.Get("Content-Type"))
	if err == nil && kind == "multipart/form-data" {
		body, err = editForm(req.Body, params["boundary"], edit)
	} else if body, err = io.ReadAll(req.Body); err == nil {
		if plain, ok := rest.FormPayload(kind, body); ok {
			body = plain
			out.Header = req.Header.Clone()
			out.Header.Set("Content-Type", "application/json")
		}
		body = edit(body)
	}
	if err := errors.Join(err, req.Body.Close()); err != nil {
		return nil, err
	}
	out.ContentLength = int64(len(body))
	out.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(body)), nil }
	out.Body = io.NopCloser(bytes.NewReader(body))
	return &out, nil
}

// editForm copies the form of a message with files. Its JSON is the part payload_json.
func editForm(form io.Reader, boundary string, edit func([]byte) []byte) ([]byte, error) {
	var out bytes.Buffer
	r := multipart.NewReader(form, boundary)
	w := multipart.NewWriter(&out)
	if err := w.SetBoundary(boundary); err != nil {
		return nil, err
	}
	for {
		part, err := r.NextRawPart()
		if err == io.EOF { //nolint:errorlint // a wrapped EOF means that the form is cut off
			err = w.Close()
			return out.Bytes(), err
		}
		if err == nil {
			err = copyPart(w, part, edit)
		}
		if err != nil {
			return nil, err
		}
	}
}

func copyPart(w *multipart.Writer, part *multipart.Part, edit func([]byte) []byte) error {
	var content io.Reader = part
	if part.FormName() == "payload_json" {
		payload, err := io.ReadAll(part)
		if err != nil {
			return err
		}
		content = bytes.NewReader(edit(payload))
	}
	dst, err := w.CreatePart(part.Header)
	if err == nil {
		_, err = io.Copy(dst, content)
	}
	return err
}
