package report

import (
	"testing"

	"github.com/botnode/botnode/admin/api"
)

func TestProblemsAreReplacedAndCleared(t *testing.T) {
	var problems Problems
	for _, step := range []struct{ bot, code, message, want string }{
		{"b", "x", "", ""},
		{"b", "x", "1", "1"},
		{"a", "x", "2", "21"},
		{"b", "y", "3", "213"},
		{"b", "x", "4", "243"},
		{"b", "x", "", "23"},
	} {
		problems.Set(step.bot, api.Problem{Code: step.code, Message: step.message})
		got := ""
		for _, p := range problems.list() {
			got += p.Message
		}
		if got != step.want {
			t.Errorf("after %+v: %q", step, got)
		}
	}
}
