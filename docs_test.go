package botnode_test

import (
	"encoding/json"
	"fmt"
	"go/format"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// newApplication runs the program in README.md where nobody has switched anything on at Discord.
const newApplication = `package main

import (
	"testing"

	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/discord/sim"
)

func TestNewApplication(t *testing.T) {
	tb := botnodetest.Start(t, newBot, botnodetest.Discord(func(o *sim.Options) { o.NewApplication = true }))
	tb.Command("hello", nil).Expect("hello, user1: greeting number 1")
}
`

// The program in README.md compiles as it stands there, its test in test-bots.md passes, and an
// application that was just made will do: all are laid over a folder of this module that
// doesn't exist.
func TestProgramInREADME(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	manual, err := os.ReadFile("docs/test-bots.md")
	if err != nil {
		t.Fatal(err)
	}
	tests, _, _ := strings.Cut(string(manual), "\n## ")
	blocks := goBlocks(string(text) + tests)
	if len(blocks) != 2 {
		t.Fatalf("%d blocks of Go, want a program and its test", len(blocks))
	}
	for i, block := range blocks {
		if formatted, err := format.Source([]byte(block)); err != nil || string(formatted) != block {
			t.Errorf("block %d isn't formatted: %v\n%s", i, err, formatted)
		}
	}
	for _, missing := range []string{"`main_test.go`", "`package main`", "`testing`", "`github.com/botnode/botnode/botnodetest`"} {
		if !strings.Contains(tests, missing) {
			t.Errorf("test-bots.md doesn't say that the test needs %s", missing)
		}
	}
	const head = "package main\n\nimport (\n\"testing\"\n\n\"github.com/botnode/botnode/botnodetest\"\n)\n"
	root, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	dir, replace := t.TempDir(), map[string]string{}
	for name, content := range map[string]string{"main.go": blocks[0], "main_test.go": head + blocks[1], "new_test.go": newApplication} {
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		replace[filepath.Join(root, "examples", "readme", name)] = file
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		t.Fatal(err)
	}
	list := filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(list, overlay, 0o600); err != nil {
		t.Fatal(err)
	}
	// Without vet, which can't read what is laid over.
	program := filepath.Join(dir, "readme.test")
	build := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-ldflags=-w", "-o", program, "-overlay", list, "./examples/readme")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("go test -c: %v\n%s", err, out)
	}
	out, err := exec.CommandContext(t.Context(), program, "-test.v").CombinedOutput()
	if err != nil || strings.Count(string(out), "--- PASS: ") != 2 {
		t.Errorf("the test in test-bots.md: %v\n%s", err, out)
	}
}

// goBlocks returns the blocks of Go in a text of Markdown.
func goBlocks(text string) (blocks []string) {
	for _, part := range strings.Split(text, "\n```go\n")[1:] {
		block, _, _ := strings.Cut(part, "\n```\n")
		blocks = append(blocks, block+"\n")
	}
	return blocks
}

// snippetImports has the packages that the pages use.
const snippetImports = `package snippets

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/disgoorg/disgo/bot"
	"github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/disgo/events"
	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/disgo/rest"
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
