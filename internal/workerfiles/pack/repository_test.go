//go:build unix

package pack

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// botToken has the form of a Discord token.
var botToken = strings.Repeat("M", 26) + ".second." + strings.Repeat("x", 38)

// repository returns a folder whose files are all committed, whatever its .gitignore says.
func repository(t *testing.T, files ...string) string {
	dir := folder(t, files...)
	git(t, dir, "init")
	git(t, dir, "add", "--force", ".")
	git(t, dir, "commit", "-m", "a")
	return dir
}

func writeFiles(t *testing.T, dir string, files ...string) {
	must(t, os.CopyFS(dir, os.DirFS(folder(t, files...))))
}

func TestTrackedFilesAreSent(t *testing.T) {
	dir := repository(t, ".gitignore=config.*\nlib\ndata\n.env", "bot/cogs/config.py", "bot/lib/a/é b.js", "bot/.env",
		"bot/data/seed", "bot/node_modules/x", `bot/config.json={"token": "`+botToken+`"}`)
	writeFiles(t, dir, "bot/config.py", "bot/lib/a/new.js", "bot/lib/b/new.js")
	r := packed(t, Options{Dir: dir + "/bot", Replicated: []string{"data"}})
	wantText(t, names(r.Set), "cogs/config.py lib/a/é b.js")
	wantText(t, strings.Join(r.Secrets(), " "), ".env config.json config.py")

	t.Setenv("PATH", "")
	r = packed(t, Options{Dir: dir})
	if names(r.Set) != "" || len(r.Notes) != 1 || !strings.Contains(r.Notes[0], "git can't list the tracked files") {
		t.Errorf("without git: %q, %q", names(r.Set), r.Notes)
	}
}

func TestTokensInFilesThatWouldBeSent(t *testing.T) {
	r := packed(t, Options{Dir: repository(t, ".gitignore=.npmrc", ".npmrc=//example.org/:_authToken=secret",
		"a/.npmrc=//example.org/:_authToken=${TOKEN}", "config.py=token = '"+botToken+"'")})
	wantText(t, names(r.Set), "a/.npmrc config.py")
	if len(r.Notes) != 1 || !strings.HasPrefix(r.Notes[0], "config.py has a Discord token") {
		t.Error(r.Notes)
	}
}

func TestExcludedFilesAreNotSent(t *testing.T) {
	main := repository(t, ".gitignore=!kept.local", "bot/a", "bot/old.local")
	worktree := filepath.Join(t.TempDir(), "tree")
	git(t, main, "worktree", "add", worktree)
	must(t, os.MkdirAll(main+"/.git/info", 0o755))
	must(t, os.WriteFile(main+"/.git/info/exclude", []byte("\ufeff*.local\r\n/bot/notes\r\n!b.swp"), 0o644))
	writeFiles(t, os.Getenv("XDG_CONFIG_HOME"), "git/ignore=*.swp")
	for _, dir := range []string{main, worktree} {
		writeFiles(t, dir, "bot/new.local", "bot/kept.local", "bot/notes/a", "bot/a.swp", "bot/b.swp")
		wantText(t, names(packed(t, Options{Dir: dir + "/bot"}).Set), "a b.swp kept.local old.local")
		wantText(t, names(packed(t, Options{Dir: dir}).Set), "bot/a bot/b.swp bot/kept.local bot/old.local")
	}
	t.Setenv("GIT_CONFIG_GLOBAL", folder(t, "config=[core]\nexcludesFile="+folder(t, "rules=c")+"/rules")+"/config")
	writeFiles(t, main, "bot/c")
	wantText(t, names(packed(t, Options{Dir: main + "/bot"}).Set), "a a.swp b.swp kept.local old.local")

	t.Setenv("PATH", "")
	wantText(t, names(packed(t, Options{Dir: worktree + "/bot"}).Set), "a b.swp kept.local")
}

func TestSubmodules(t *testing.T) {
	dir := repository(t, ".gitignore=*.json", "a")
	git(t, dir, "-c", "protocol.file.allow=always", "submodule", "add", repository(t, "words.json"), "lang")
	writeFiles(t, dir, "lang/new.json")
	wantText(t, names(packed(t, Options{Dir: dir}).Set), ".gitmodules a lang/words.json")
	git(t, dir, "submodule", "deinit", "--force", "lang")
	if notes := packed(t, Options{Dir: dir}).Notes; len(notes) != 1 || !strings.Contains(notes[0], "lang isn't checked") {
		t.Error(notes)
	}
}
