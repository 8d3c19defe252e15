//go:build linux

package botnodesql_test

import (
	"database/sql"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/botnodesql"
)

// manualBlocks returns the blocks of docs/sql.md in a language, one after the other.
func manualBlocks(t *testing.T, language string) (code string) {
	t.Helper()
	page, err := os.ReadFile("../docs/sql.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, part := range strings.Split(string(page), "\n```"+language+"\n")[1:] {
		block, _, _ := strings.Cut(part, "\n```\n")
		code += block + "\n"
	}
	return code
}

func TestManualCompiles(t *testing.T) {
	t.Parallel()
	const head = `package manual
import (
	"database/sql"
	"fmt"
	"net"
	"net/http"
	"github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodesql"
)
func register(bot *botnode.Bot) {
`
	dir := t.TempDir()
	file, overlay := filepath.Join(dir, "manual.go"), filepath.Join(dir, "overlay.json")
	seenAs, err := filepath.Abs("manual/manual.go")
	if err != nil {
		t.Fatal(err)
	}
	list, _ := json.Marshal(map[string]any{"Replace": map[string]string{seenAs: file}})
	for path, text := range map[string][]byte{file: []byte(head + manualBlocks(t, "go") + "}\n"), overlay: list} {
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	build := exec.CommandContext(t.Context(), "go", "build", "-overlay", overlay, "./manual")
	if out, err := build.CombinedOutput(); err != nil {
		t.Errorf("go build: %v\n%s", err, out)
	}
}

func TestTableOfTheManualWorks(t *testing.T) {
	simulated(t, func(t *testing.T, d *database) {
		d.exec(manualBlocks(t, "sql"))
		d.exec(`SELECT 1 FROM botnode_once`)
		db, _ := opened(t, d)
		for range 2 {
			_, err := botnodesql.Once(event{Context: t.Context(), key: "a"}, db, "open", func(tx *sql.Tx) (ticket, error) {
				return insertNext(tx, "x")
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		d.wantTickets("1:x")
	})
}
