package rest

import (
	"cmp"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"strings"

	"github.com/tidwall/gjson"
	"github.com/zeebo/xxh3"
)

// creates reports whether a repeat of a request would create a second object, or be refused because of the first. Every
// POST counts as such, except those that are known to create nothing. So routes that Discord adds are covered.
func (r Route) creates() bool {
	if r.Method != http.MethodPost || strings.HasPrefix(r.Template, "/oauth2/") {
		return false
	}
	switch r.Template[strings.LastIndexByte(r.Template, '/'):] {
	case "/typing", "/commands", "/members-search", "/bulk-delete", "/bulk-ban", "/prune":
		return false
	}
	return r.Template != "/users/@me/channels"
}

// Callback is true for the first answer to an interaction.
func (r Route) Callback() bool { return r.Template == "/interactions/{id}/{token}/callback" }

// Discord's errors for such an answer (topics/opcodes-and-status-codes.mdx, "JSON Error Codes").
const (
	CodeAcknowledged       = 40060 // already answered
	CodeUnknownInteraction = 10062 // too old to be answered, or never existed
)

// createsWebhook is true for the route whose answer has a token that doesn't expire.
func (r Route) createsWebhook() bool { return r.Template == "/channels/{id}/webhooks" }

// created returns the name of the object that a POST has created, as in Remembered.Object. answer is the body of
// Discord's response.
func created(r Route, path string, answer []byte) string {
	field := func(name string) string { return gjson.GetBytes(answer, name).String() }
	id := cmp.Or(field("code"), field("id"), field("sound_id"))
	switch last := r.Template[strings.LastIndexByte(r.Template, '/'):]; {
	case id == "":
		return ""
	case r.CreateMessage(), r.OwnToken():
		return "/messages/" + id
	case last == "/channels", last == "/threads":
		return "/channels/" + id
	case last == "/webhooks", last == "/invites":
		return last + "/" + id
	case last == "/stage-instances":
		return last + "/" + field("channel_id")
	}
	return path + "/" + id
}

// deleted returns the name of the object that a DELETE removes, as in Remembered.Object.
func deleted(r Route, path string) string {
	switch {
	case strings.HasSuffix(r.Template, "/messages/{id}"):
		return "/messages" + path[strings.LastIndexByte(path, '/'):]
	case r.Template == "/webhooks/{id}/{token}":
		return path[:strings.LastIndexByte(path, '/')]
	}
	return path
}

// bodyHash returns a hash of a request's body, or 0 if the body can be read only once. It leaves out the boundary of
// a form, which is random.
func bodyHash(req *http.Request) uint64 {
	if req.GetBody == nil {
		return 0
	}
	body, err := req.GetBody()
	if err != nil {
		return 0
	}
	defer func() { _ = body.Close() }()
	h := xxh3.New()
	_, params, _ := mime.ParseMediaType(req.Header.Get("Content-Type")) // without a boundary it is no form
	if params["boundary"] == "" {
		_, _ = io.Copy(h, body) // it is in memory
		return h.Sum64()
	}
	form := multipart.NewReader(body, params["boundary"])
	for {
		part, err := form.NextRawPart()
		if err != nil {
			return h.Sum64()
		}
		_, _ = io.Copy(h, part)
	}
}
