package shellword

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestJoinQuotesOnlyWhatNeedsIt(t *testing.T) {
	for want, words := range map[string][]string{
		"node --env-file=.env src/bot.js":    {"node", "--env-file=.env", "src/bot.js"},
		"sh -c 'python3 web.py & exec node'": {"sh", "-c", "python3 web.py & exec node"},
		`node '' 'joe'\''s bot.js'`:          {"node", "", "joe's bot.js"},
	} {
		if got := Join(words); got != want {
			t.Errorf("Join(%q) = %s, want %s", words, got, want)
		}
	}
}

func TestShellReadsTheSameWords(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip("there is no sh")
	}
	words := []string{"", " ", "a b", "'", `"`, `\`, "$HOME", "*", "~", "#", "a;b", "a\nb", "x=1", "a,b", "é"}
	out, err := exec.CommandContext(t.Context(), "sh", "-c", `printf '%s|' `+Join(words)).Output()
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Split(strings.TrimSuffix(string(out), "|"), "|"); !slices.Equal(got, words) {
		t.Errorf("sh read %q, want %q", got, words)
	}
}
