package cli

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/cli/input"
)

// TestTokenAsSaved reads a token as people and their editors write it down.
func TestTokenAsSaved(t *testing.T) {
	for _, saved := range []string{
		secret, " " + secret + "\r\n", `"` + secret + `"`, "'" + secret + "'\n", "“" + secret + "”", "Bot " + secret, `"Bot ` + secret + `"`, "Bot '" + secret + "'", "\ufeff" + secret + "\r\n",
	} {
		if got, err := newApp(Options{Stdin: strings.NewReader(saved)}).ReadToken(t.Context(), ""); err != nil || got != secret {
			t.Errorf("standard input %q: %q, %v", saved, got, err)
		}
		vars := map[string]string{"BOTNODE_TOKEN_FILE": write(t, saved), "BOTNODE_ADMIN_TOKEN_FILE": write(t, strings.ReplaceAll(saved, "Bot ", ""))}
		c, err := configOf(t, Options{}, vars)
		if err != nil || c.Node.Bots[0].Token != secret || c.AdminToken != secret {
			t.Errorf("files %q: %v", saved, err)
		}
	}
	for saved, want := range map[string]string{
		"": "empty", `""`: "empty", "DISCORD_TOKEN=" + secret: "not NAME=TOKEN", "export TOKEN='" + secret + "'": "not NAME=TOKEN", secret + "\n" + secret: "whitespace", secret + "\u200b": "copy it again",
	} {
		_, err := configOf(t, Options{}, map[string]string{"BOTNODE_TOKEN_FILE": write(t, saved)})
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), secret) {
			t.Errorf("%q: %v, want %q", saved, err, want)
		}
	}
	if got, err := input.TrimSecret("QUJDREVG=="); err != nil || got != "QUJDREVG==" {
		t.Errorf("a token of base64: %q, %v", got, err)
	}
}
