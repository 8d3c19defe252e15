package protocol

import (
	"regexp"
	"testing"

	"github.com/botnode/botnode/worker/link"
)

func TestMisfitSaysWhatIsLost(t *testing.T) {
	for want, hello := range map[string]link.Message{
		"^$": {Library: "lib 14"},
		"^lib 15 lacks A, so .* loses the events": {Library: "lib 15", Lacks: "A", Limits: []string{"B, so b"}},
		"^lib 14 lacks B, so b; and C, so c$":     {Library: "lib 14", Limits: []string{"B, so b", "C, so c"}},
	} {
		var c WorkerCopy
		c.addons.add(nil, hello)
		if got := c.AddonMisfit(); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("got %q, want %s", got, want)
		}
	}
}
