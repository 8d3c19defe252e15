package rest

import "testing"

func TestInvalidField(t *testing.T) {
	for body, want := range map[string]string{
		`{"errors":{"embeds":{"0":{"title":{"_errors":[{"code":"X"}]}}},"content":{"_errors":[]}}}`: "embeds.0.title",
		`{"errors":{"_errors":[{"code":"X"}]}}`:                                                     "",
		`{"errors":{}}`:                                                                             "",
		`<html>`:                                                                                    "",
	} {
		if got := invalidField([]byte(body)); got != want {
			t.Errorf("%s: %q", body, got)
		}
	}
}
