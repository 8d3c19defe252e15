package cli

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		p := newProgress(&out)
		for tenths := 1; tenths <= 40; tenths++ {
			time.Sleep(100 * time.Millisecond)
			p.printf("%d ", tenths)
		}
		if out.String() != "10 23 39 " {
			t.Errorf("lines after %stenths of a second", out.String())
		}
	})
}

func TestResumeFileWithUnknownField(t *testing.T) {
	code, _, errOut := run(t, `{"schema":1,"bot":"default","sequence":7}`, "shard", "connect", "0", "--resume", "-",
		"--http", "http://127.0.0.1:0")
	if code != 2 || !strings.Contains(errOut, `unknown field "sequence"`) {
		t.Errorf("%d %s", code, errOut)
	}
}
