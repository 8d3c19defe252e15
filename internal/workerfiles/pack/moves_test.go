//go:build linux

package pack

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func shell(t *testing.T, dir, script string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-c", script)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

func TestReplicatedMoves(t *testing.T) {
	dir := repository(t, "src/bot.js=code", "warns.json=warns", "data/a.json=a", "data/b.json=b")
	commit := Commit(t.Context(), dir)
	const ignore = " && echo warns.json > .gitignore"
	for script, want := range map[string]string{
		"true":                                "[]",
		"mkdir db && git mv warns.json db":    "[{warns.json db/warns.json false}]",
		"mkdir db && mv warns.json db":        "[{warns.json db/warns.json false}]",
		"git mv warns.json data":              "[{warns.json data/warns.json false}]",
		"git mv warns.json strikes.json":      "[{warns.json strikes.json false}]",
		"git mv warns.json src" + ignore:      "[{warns.json src/warns.json false}]",
		"git mv data store":                   "[{data store true}]",
		"git mv data src":                     "[{data src/data true}]",
		"git mv data/a.json .":                "[{data/a.json a.json false}]",
		"git mv data/* src && rm -rf data":    "[{data/a.json src/a.json false} {data/b.json src/b.json false}]",
		"touch src/xp.json":                   "[]",
		"git mv src lib":                      "[]",
		"git rm warns.json":                   "[]",
		"git rm --cached warns.json" + ignore: "[]",
		"cp warns.json src":                   "[]",

		"git mv warns.json warns.example.json" + ignore:          "[]",
		"git rm warns.json && echo {} > src/warns.json" + ignore: "[]",
	} {
		shell(t, dir, "git reset -q --hard && git clean -qfdx && "+script)
		r := packed(t, Options{Dir: dir, Replicated: []string{"data", "warns.json", "xp.json"}})
		if got := fmt.Sprint(r.ReplicatedMoves(t.Context(), commit, []string{"src/bot.js"})); got != want {
			t.Errorf("%s: got %s, want %s", script, got, want)
		}
	}
}

func TestReplicatedMovesWithoutHistory(t *testing.T) {
	dir := folder(t, "bot.js", ".gitignore=/config.json", "db/warns.json", "db/config.json", "db/xp.json", "old/a.json")
	r := packed(t, Options{Dir: dir, Replicated: []string{"a.json", "config.json", "warns.json"}})
	moves := r.ReplicatedMoves(t.Context(), "5f3a5f3a5f3a", []string{"bot.js", "old/a.json"})
	wantText(t, fmt.Sprint(moves), "[{warns.json db/warns.json false}]")
}

func TestCopyCommand(t *testing.T) {
	// As in a release with an overlap, some paths are links. The new database has a journal of its own.
	dir := folder(t, "warns.json=five", "data/a/b.json=b", "home/a.db=db", "home/a.db-wal=wal", "a.db=->home/a.db",
		"new/warns.json=->../home/warns.json", "new/b.db=blank", "new/b.db-journal=stale")
	moves := []Move{{"warns.json", "new/warns.json", false}, {"data", "store", true}, {"a.db", "new/b.db", false}}
	command := CopyCommand(moves)
	shell(t, dir, command)
	for name, want := range map[string]string{
		"warns.json": "five", "home/warns.json": "five", "store/a/b.json": "b",
		"new/b.db": "db", "new/b.db-wal": "wal", "new/b.db-journal": "",
	} {
		text, _ := os.ReadFile(filepath.Join(dir, name))
		wantText(t, name+"="+strings.TrimSpace(string(text)), name+"="+want)
	}
	for _, name := range []string{"warns.json", "data/", "a.db"} {
		if !Mentions(command, name) || strings.Contains(command, "'") {
			t.Errorf("%s doesn't do for %s", command, name)
		}
	}
	wantText(t, CopyCommand([]Move{{From: "a b.json", To: "c.json"}}), "")
	wantText(t, CopyCommand([]Move{{From: "a/x", To: "x"}, {From: "b/x", To: "x"}}), "")
}

func TestMentions(t *testing.T) {
	for command, want := range map[string]bool{
		"cp prisma/dev.db x": true, `mv "./prisma/dev.db" x`: true, "cp prisma/dev.db* x": true, "cp -R prisma/. x": true,
		"": false, "npx prisma migrate deploy": false, "node prisma/seed.js": false, "cp old/prisma/dev.db x": false,
	} {
		if Mentions(command, "prisma/dev.db") != want {
			t.Errorf("%q: want %t", command, want)
		}
	}
}
