package cli

import (
	"strings"
	"testing"
)

func TestResumeFileWithUnknownField(t *testing.T) {
	code, _, errOut := run(t, `{"schema":1,"bot":"default","sequence":7}`, "shard", "connect", "0", "--resume", "-",
		"--http", "http://127.0.0.1:0")
	if code != 2 || !strings.Contains(errOut, `unknown field "sequence"`) {
		t.Errorf("%d %s", code, errOut)
	}
}
