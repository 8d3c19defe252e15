package layout

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// overriddenFlag matches the flags that a setting of the bot overrides.
var overriddenFlag = regexp.MustCompile(`--(standby|alert-[a-z]+|worker-(reruns|match|overlap|exclusive|pace|defer|` +
	`linger|canary|[a-z]+-timeout))`)

var joinCommand = regexp.MustCompile("botnode join($|[ `])")

// texts returns the string literals of a Go file. Literals that are joined with + are one text.
func texts(t *testing.T, f source) (all []string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), f.path, f.text, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n.(type) {
		case *ast.BinaryExpr, *ast.BasicLit:
			all = append(all, joinedLiterals(n))
			return false
		}
		return true
	})
	return all
}

func joinedLiterals(expression ast.Node) (text string) {
	ast.Inspect(expression, func(n ast.Node) bool {
		if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING {
			part, _ := strconv.Unquote(literal.Value)
			text += part
		}
		return true
	})
	return text
}

// A user of `botnode setup` gives no node a flag, and never types `botnode join`.
func TestHintsFitUsersOfSetup(t *testing.T) {
	// These files explain or check the flags. An error's title is a part of its group's id, and so stays.
	aboutFlags := []string{"cli/input/flagtable.go", "cli/start/worker.go", "cli/start/files.go", "cli/start/alerts.go", "node/errorlist/group.go"}
	// These speak to somebody who joins nodes by hand.
	aboutJoins := []string{"cli/cluster/join.go", "cli/demo", "membership/join.go", "node/cluster/join_again.go", "node/cluster/join_hint.go"}
	for _, f := range sources(t) {
		mayMatch := overriddenFlag.MatchString(f.text) || strings.Contains(f.text, "botnode join")
		if !mayMatch || inAny(f.pkg, unranked) || under(f.pkg, testkit) {
			continue
		}
		for _, text := range texts(t, f) {
			if overriddenFlag.MatchString(text) && !inAny(f.path, aboutFlags) {
				t.Errorf("%s names a flag in place of `botnode config set`: %s", f.path, text)
			}
			if joinCommand.MatchString(text) && !strings.Contains(text, "botnode setup") && !inAny(f.path, aboutJoins) {
				t.Errorf("%s names `botnode join`, and not `botnode setup`: %s", f.path, text)
			}
		}
	}
}

func TestScriptsAndPagesFitUsersOfSetup(t *testing.T) {
	for _, pattern := range []string{
		"worker/addon/discordjs/*.cjs", "worker/addon/discordpy/botnode_addon/*.py", "admin/console/page/*.js",
		"README.md", "docs/errors.md", "docs/large-bots.md", "docs/monitoring.md",
		"docs/troubleshooting.md", "docs/grow.md", "docs/crashes.md", "docs/restarts.md", "docs/runtime.md",
		"docs/setup.md", "docs/deploy.md", "docs/day-to-day.md", "docs/machines.md", "docs/files.md", "docs/project.md",
	} {
		paths, _ := filepath.Glob("../../../" + pattern)
		if len(paths) == 0 {
			t.Errorf("nothing matches %s", pattern)
		}
		for _, path := range paths {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			for line := range strings.Lines(string(text)) {
				if pattern == "README.md" && strings.HasPrefix(line, "botnode join --http http://127.0.0.1:") {
					continue // the quick start joins nodes on one computer by hand
				}
				if overriddenFlag.MatchString(line) || joinCommand.MatchString(line) && !strings.Contains(line, "botnode setup") {
					t.Errorf("%s: %s", path, line)
				}
			}
		}
	}
}
