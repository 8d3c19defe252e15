package inspect

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/terminal"
)

func TestWhyWritesUsersTextAsText(t *testing.T) {
	t.Parallel()
	const text = "a\x1b[2J\nb\u202e"
	verdict := api.Verdict{Message: text, Hint: text}
	one := api.Story{
		User: "1", Name: text, Text: text, Verdict: verdict,
		Steps: []api.Step{{Message: text}, {Message: text, Failed: true}},
	}
	one.Followed = []api.Story{one}
	var out strings.Builder
	err := writeWhy(&out, terminal.Style{}, api.Why{
		Stories: []api.Story{one}, Findings: []api.Verdict{verdict}, Missing: []string{text},
		Names: map[string]string{"1": text},
	})
	got := out.String()
	raw := strings.ContainsAny(got, "\x1b\u202e") || strings.Contains(got, "\nb")
	if err != nil || raw || !strings.Contains(got, `a\x1b[2J\nb`) {
		t.Errorf("%v:\n%s", err, got)
	}
}
