//go:build linux

package manual

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// typed is a command line of a page, as it stands there.
type typed struct{ where, text string }

// key is the line without what is said about it, by which tables name it.
func (c typed) key() string { return strings.TrimSpace(comment.ReplaceAllString(c.text, "")) }

var (
	comment = regexp.MustCompile(`\s+# .*$`)
	command = regexp.MustCompile(`^(\./)?(botnode|mybot|curl|export|kill|mv|rm)( |$)|^[A-Z_]+=\S+ *|^\(umask `)
)

const trial = "it is a cluster of its own; TestTrialRestore of test/scenario runs it"

// notHere are the lines that the tests of this package don't run, and why.
var notHere = map[string]string{
	"botnode reshard --to 8": "it takes minutes; test/scenario gives a bot more shards",
	"botnode demo":           "it is a cluster of its own, which package cli/demo tests",
	"botnode worker restart": "it needs a worker; test/workers runs it",
	"botnode worker remove":  "it needs a worker; TestWorkerCommands of package cli runs it",
	`curl -d '{"content":"!ping","wait_ms":3000}' http://127.0.0.1:7400/_sim/say`: "it asks the containers of " +
		"deploy/docker, which test/live runs",

	"botnode start --bootstrap --hold-bots --id trial --data-dir trial --cluster-addr 127.0.0.1:7109 " +
		"--http-addr 127.0.0.1:7209": trial,
	"botnode backup restore --yes state.backup --http http://127.0.0.1:7209": trial,
	"botnode status --http http://127.0.0.1:7209":                            trial,
	"botnode kv list --http http://127.0.0.1:7209":                           trial,

	"BOTNODE_TOKEN=... botnode doctor discord CHANNEL": "it takes minutes; TestDoctorDiscord of package cli runs it",
	"BOTNODE_TOKEN=any botnode doctor discord CHANNEL --discord-api http://127.0.0.1:PORT/api/v10 " +
		"--click-timeout 0": "it takes minutes too",

	"BOTNODE_TOKEN=... go run . start --bootstrap": "it builds a program of the reader's own",
}

// pages returns the command lines of the README and of all pages, each once: the lines that
// are indented by four and begin with a program's name. Where some of a block begin with a
// dollar, the others are what these print.
func pages(t *testing.T) (lines []typed) {
	t.Helper()
	files, err := filepath.Glob("../../docs/*.md")
	must(t, err)
	seen := map[string]bool{}
	for _, path := range append([]string{"../../README.md"}, files...) {
		b, err := os.ReadFile(path)
		must(t, err)
		_, page := cutGrowing(string(b)) // TestGrowing runs that section
		for _, block := range blocks(page) {
			dollars := strings.Contains("\n"+strings.Join(block, "\n"), "\n$ ")
			for _, line := range block {
				text, dollar := strings.CutPrefix(line, "$ ")
				c := typed{filepath.Base(path), text}
				if dollar == dollars && command.MatchString(text) && !seen[c.key()] {
					seen[c.key()] = true
					lines = append(lines, c)
				}
			}
		}
	}
	return lines
}

// blocks are the runs of indented lines outside of fences.
func blocks(text string) (all [][]string) {
	fenced, open := false, false
	for line := range strings.Lines(text) {
		fenced = fenced != strings.HasPrefix(line, "```")
		inner, indented := strings.CutPrefix(line, "    ")
		if indented = indented && !fenced; indented {
			if !open {
				all = append(all, nil)
			}
			all[len(all)-1] = append(all[len(all)-1], strings.TrimSpace(inner))
		}
		open = indented
	}
	return all
}

// TestLinesThatAreNotRun: each is still on a page.
func TestLinesThatAreNotRun(t *testing.T) {
	have := map[string]bool{}
	for _, c := range pages(t) {
		have[c.key()] = true
	}
	for line := range notHere {
		if !have[line] {
			t.Errorf("no page has the line %q", line)
		}
	}
	if len(have) < 80 {
		t.Errorf("only %d lines found", len(have))
	}
}
