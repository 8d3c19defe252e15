package install

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode"
)

var outside = flag.Bool("outside", false, "install botnode from a repository, which compiles all of it anew")

// TestFromOutside is one test, since all of it is built from the same packages.
func TestFromOutside(t *testing.T) {
	if !*outside {
		t.Skip("long form: it compiles everything anew; `.ci/release install` runs it")
	}
	m := newMachine(t)
	for _, version := range []string{"v" + botnode.Version, "latest"} {
		if err := os.RemoveAll(m.bin); err != nil {
			t.Fatal(err)
		}
		m.run(t.TempDir(), "", "go", "install", module+"/cmd/botnode@"+version)
		if said, want := m.run(t.TempDir(), "", filepath.Join(m.bin, "botnode"), "version"), "botnode "+botnode.Version+"\n"; said != want {
			t.Errorf("@%s says %q, want %q", version, said, want)
		}
	}
	bot := t.TempDir()
	if err := os.WriteFile(filepath.Join(bot, "main.go"), []byte(program(t)), 0o600); err != nil {
		t.Fatal(err)
	}
	m.run(bot, "", "go", "mod", "init", "mybot")
	m.run(bot, "", "go", "get", module)
	if said := m.run(bot, ":slash hello\n", "go", "run", ".", "dev"); !strings.Contains(said, "greeting number 1") {
		t.Errorf("the bot says %q", said)
	}
}

// program is the first one in README.md.
func program(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, after, _ := strings.Cut(string(text), "\n```go\n")
	block, _, _ := strings.Cut(after, "\n```\n")
	if !strings.HasPrefix(block, "package main\n") {
		t.Fatalf("README.md doesn't begin with a program, but with %.60q", block)
	}
	return block + "\n"
}
