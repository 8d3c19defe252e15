package rest

import (
	"bytes"
	"encoding/json"
	"net/url"
	"testing"
)

const urlEncoded = "application/x-www-form-urlencoded"

var formCases = []struct {
	name, kind, body string
	want             string // "" if the body stays as it is
}{
	{"as py-cord writes it", urlEncoded, "payload_json=%7B%22type%22%3A5%2C%22data%22%3A%7B%7D%7D",
		`{"type":5,"data":{}}`},
	{"spaces and signs", urlEncoded, "payload_json=%22a+b%2B%26%3D%3B%25%C3%A9%22", `"a b+&=;%é"`},
	{"a charset and capitals", "Application/X-WWW-Form-Urlencoded; charset=utf-8", "payload_json={}", "{}"},
	{"another type", "application/json", "payload_json={}", ""},
	{"no type", "", "payload_json={}", ""},
	{"a request for a token", urlEncoded, "grant_type=client_credentials&scope=identify", ""},
	{"a plain field", urlEncoded, "content=hi", ""},
	{"a further field", urlEncoded, "payload_json={}&content=hi", ""},
	{"the field twice", urlEncoded, "payload_json={}&payload_json=[]", ""},
	{"a bad escape", urlEncoded, "payload_json={}&a=%zz", ""},
	{"JSON that is cut short", urlEncoded, "payload_json=%7B", ""},
	{"no value", urlEncoded, "payload_json=", ""},
	{"no body", urlEncoded, "", ""},
}

func TestFormPayload(t *testing.T) {
	t.Parallel()
	for _, c := range formCases {
		got, ok := FormPayload(c.kind, []byte(c.body))
		if string(got) != c.want || ok != (c.want != "") {
			t.Errorf("%s: %q, %t; want %q", c.name, got, ok, c.want)
		}
	}
}

// FuzzFormPayload: only JSON comes out of a form, and all JSON comes out as it went in.
func FuzzFormPayload(f *testing.F) {
	for _, c := range formCases {
		f.Add([]byte(c.body))
		f.Add([]byte(c.want))
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		if payload, ok := FormPayload(urlEncoded, raw); ok && !json.Valid(payload) {
			t.Errorf("%q is no JSON", payload)
		}
		form := url.Values{"payload_json": {string(raw)}}.Encode()
		payload, ok := FormPayload(urlEncoded, []byte(form))
		if ok != json.Valid(raw) || ok && !bytes.Equal(payload, raw) {
			t.Errorf("%q comes out as %q, %t", raw, payload, ok)
		}
	})
}
