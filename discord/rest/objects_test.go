package rest

import (
	"bytes"
	"mime/multipart"
	"net/http"
	"testing"
)

func TestWhatIsCreatedAndWhatDeletesIt(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ post, answer, deletes, other string }{
		{"/guilds/1/channels", `{"id":"7"}`, "/channels/7", "/channels/1/permissions/7"},
		{"/channels/1/messages/7/threads", `{"id":"7"}`, "/channels/7", "/channels/1/messages/7"},
		{"/guilds/1/roles", `{"id":"7"}`, "/guilds/1/roles/7", "/guilds/1/members/2/roles/7"},
		{"/channels/1/invites", `{"code":"abc"}`, "/invites/abc", "/invites/abd"},
		{"/channels/1/messages", `{"id":"7"}`, "/channels/1/messages/7", "/channels/1/messages/pins/7"},
		{"/webhooks/1/token", `{"id":"7"}`, "/webhooks/1/token/messages/7", "/webhooks/1/token"},
		{"/channels/1/webhooks", `{"id":"7"}`, "/webhooks/7/token", "/webhooks/7/token/messages/7"},
		{"/channels/1/webhooks", `{"id":"7"}`, "/webhooks/7", "/channels/7"},
		{"/stage-instances", `{"id":"7","channel_id":"1"}`, "/stage-instances/1", "/channels/1"},
		{"/guilds/1/soundboard-sounds", `{"sound_id":"7"}`, "/guilds/1/soundboard-sounds/7", "/guilds/1/emojis/7"},
	} {
		route := ParseRoute(http.MethodPost, c.post)
		object := created(route, c.post, []byte(c.answer))
		by := func(path string) bool { return deleted(ParseRoute(http.MethodDelete, path), path) == object }
		if !route.creates() || !by(c.deletes) || by(c.other) {
			t.Errorf("%s creates %q (%v); deleted by %s: %v, by %s: %v",
				c.post, object, route.creates(), c.deletes, by(c.deletes), c.other, by(c.other))
		}
	}
	for _, harmless := range []string{
		"/users/@me/channels", "/channels/1/typing", "/oauth2/token", "/applications/1/commands",
		"/channels/1/messages/bulk-delete", "/guilds/1/bulk-ban",
	} {
		if ParseRoute(http.MethodPost, harmless).creates() {
			t.Errorf("%s is remembered", harmless)
		}
	}
}

func TestHashOfAFormLeavesItsBoundaryOut(t *testing.T) {
	t.Parallel()
	hash := func(value string) uint64 {
		var body bytes.Buffer
		form := multipart.NewWriter(&body)
		_ = form.WriteField("payload_json", value)
		_ = form.Close()
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, "/", &body)
		req.Header.Set("Content-Type", form.FormDataContentType())
		return bodyHash(req)
	}
	if a, again, b := hash("a"), hash("a"), hash("b"); a != again || a == b {
		t.Errorf("hashes %d, %d and %d", a, again, b)
	}
}
