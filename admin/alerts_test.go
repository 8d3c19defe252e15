package admin

import (
	"strings"
	"testing"
)

func TestWebhookSecret(t *testing.T) {
	for address, want := range map[string]string{
		"https://discord.com/api/webhooks/1/sesame?thread_id=2": "sesame",
		"http://discord.com/api/webhooks/1/sesame":              "",
		"https://discord.com/channels/1/sesame":                 "",
		"%sesame":                                               "",
	} {
		if got, err := WebhookSecret(address); got != want || want == "" && strings.Contains(err.Error(), "sesame") {
			t.Errorf("%s: %q, %v", address, got, err)
		}
	}
}
