package rest

import (
	"encoding/json"
	"mime"
	"net/url"
)

// FormPayload returns the JSON of a URL-encoded form whose only field is payload_json, and false for any other body.
//
// Discord takes such a form in place of the JSON itself (reference.mdx, "Content Type"), and py-cord sends every first
// answer without a file in that way. Callers replace the form with its JSON before anything else reads the request, so
// that nonces, remembered answers, deferrals and stories need to know only JSON and multipart forms.
func FormPayload(contentType string, body []byte) (payload []byte, ok bool) {
	kind, _, err := mime.ParseMediaType(contentType)
	if err != nil || kind != "application/x-www-form-urlencoded" {
		return nil, false
	}
	fields, err := url.ParseQuery(string(body))
	if err != nil {
		return nil, false
	}
	values := fields["payload_json"]
	if len(fields) != 1 || len(values) != 1 { // Discord doesn't document which of several fields counts
		return nil, false
	}
	payload = []byte(values[0])
	if !json.Valid(payload) { // the client is to get Discord's error for what it has sent
		return nil, false
	}
	return payload, true
}
