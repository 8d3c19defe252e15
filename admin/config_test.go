package admin

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/fsm"
)

// TestCheckConfig: a configuration that comes by HTTP is judged like one from a file.
func TestCheckConfig(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ change, refused string }{
		{`{}`, ""},
		{`{"journal":["MESSAGE_CREATE"],"failback_after_ms":86400000}`, ""},
		{`{"journal":["MESSAGE_CREATED"]}`, `"MESSAGE_CREATED" is not a Discord event type`},
		{`{"failback_after_ms":-1}`, "failback_after_ms"},
		{`{"failback_after_ms":86400001}`, "failback_after_ms"},
		{`{"max_attempts":-1}`, "max_attempts"},
		{`{"api":"ftp://discord.com"}`, "no"},
		{`{"catch_up_bytes":128}`, "catch_up_bytes"},
		{`{"catch_up_ms":-1}`, "catch_up_ms"},
		{`{"catch_up_bytes":65536,"catch_up_ms":1000}`, ""},
		{`{"retain_bytes":-1}`, "retain_bytes"},
		{`{"placement":"nowhere"}`, "placement"},
		{`{"presence":{"foo":"bar"}}`, "status"},
	} {
		c, err := fsm.ParseConfig([]byte(tt.change))
		if err == nil {
			err = CheckConfig(&c)
		}
		if (err == nil) != (tt.refused == "") || err != nil && !strings.Contains(err.Error(), tt.refused) {
			t.Errorf("%s: %v, want %q", tt.change, err, tt.refused)
		}
	}
}
