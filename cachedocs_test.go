package botnode_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// snippetImports has the packages that the pages use.
const snippetImports = `package snippets

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/disgoorg/disgo/bot"
	"github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/events"
	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/disgobot"
)
`

// TestPagesOnCacheAndTimersCompile makes each block of Go the body of a function, in a folder that doesn't exist.
func TestPagesOnCacheAndTimersCompile(t *testing.T) {
	t.Parallel()
	source := snippetImports
	for page, parameter := range map[string]string{
		"cache.md": "bot *botnode.Bot", "timers.md": "bot *botnode.Bot",
		"disgobot.md": "", // bot is disgo's package there
	} {
		text, err := os.ReadFile(filepath.Join("docs", page))
		if err != nil {
			t.Fatal(err)
		}
		for _, block := range goBlocks(string(text)) {
			source += fmt.Sprintf("\nfunc _(%s) {\n%s}\n", parameter, block)
		}
	}
	target, err := filepath.Abs("examples/snippets/snippets.go")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	file, list := filepath.Join(dir, "snippets.go"), filepath.Join(dir, "overlay.json")
	overlay, _ := json.Marshal(map[string]any{"Replace": map[string]string{target: file}}) // strings always marshal
	for name, content := range map[string][]byte{file: []byte(source), list: overlay} {
		if err := os.WriteFile(name, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	build := exec.CommandContext(t.Context(), "go", "build", "-overlay", list, "./examples/snippets")
	if out, err := build.CombinedOutput(); err != nil {
		t.Errorf("go build: %v\n%s", err, out)
	}
}
