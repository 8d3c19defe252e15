//go:build unix

package pack

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

func TestACheckoutOnWindows(t *testing.T) {
	dir := repository(t, "bot/bin/run=#!/bin/sh\r\nnode .\r", "bot/a.sh=set -e\r", "bot/a.txt=#!\r", "bot/link=->a.txt")
	git(t, dir, "add", "--chmod=+x", "bot/bin/run")
	must(t, os.Remove(dir+"/bot/link"))
	must(t, os.WriteFile(dir+"/bot/link", []byte("a.txt"), 0o644))
	r := packed(t, Options{Dir: dir + "/bot", System: "windows"})
	text := func(name string) string { return string(bytesOf(r.Set.Get(name))) }
	if r.Set.Get("bin/run").Kind != fileset.Executable || r.Set.Get("link").Kind != fileset.Link {
		t.Error("git's modes are lost")
	}
	wantText(t, text("bin/run")+text("a.sh")+text("a.txt"), "#!/bin/sh\nnode .\nset -e\n#!\r\n")
	must(t, r.CheckCommand([]string{"./bin/run", "a.sh"}))

	r = packed(t, Options{Dir: dir + "/bot", System: "linux"})
	wantText(t, text("a.sh"), "set -e\r\n")
	wantText(t, fmt.Sprint(r.CheckCommand([]string{"./bin/run"})), "bin/run isn't executable")
	wantText(t, fmt.Sprint(r.CheckCommand([]string{"sh", "A.sh"})), "the command has A.sh, but the file is called a.sh")
}

func TestACommandFromWindows(t *testing.T) {
	dir := folder(t, "src/index.js", "config/.env", "bin/run")
	for typed, want := range map[string]string{
		`node src\index.js`:                         "node src/index.js",
		`node --env-file=config\.env .\dist\bot.js`: "node --env-file=config/.env ./dist/bot.js",
		`.\bin\run .\src\ a\nb \d+ \`:               `./bin/run ./src/ a\nb \d+ \`,
		`.venv\Scripts\python.exe bot.py`:           "refused",
		`venv\Scripts\python bot.py`:                "refused",
		`py bot.py`:                                 "refused",
		`start.bat`:                                 "refused",
		`node C:\bot\index.js`:                      "refused",
	} {
		got, err := CommandForNodes("windows", dir, strings.Fields(typed))
		if err != nil {
			got = []string{"refused"}
		}
		wantText(t, strings.Join(got, " "), want)
		got, err = CommandForNodes("linux", dir, strings.Fields(typed))
		must(t, err)
		wantText(t, strings.Join(got, " "), typed)
	}
}

func TestPointersOfGitLFSAreRefused(t *testing.T) {
	pointer := "version https://git-lfs.github.com/spec/v1\noid sha256:" + strings.Repeat("a", 64) + "\nsize 12345"
	dir := folder(t, "bot.js", "notes.md=It looks like this:\n"+pointer, "old/a.png="+pointer, ".gitignore=old")
	packed(t, Options{Dir: dir})
	writeFiles(t, dir, "a.ttf="+pointer, "b.png="+strings.ReplaceAll(pointer, "\n", "\r\n"))
	_, err := Release(t.Context(), Options{Dir: dir, MaxBytes: 1 << 20})
	if !strings.Contains(fmt.Sprint(err), "a.ttf and 1 more are") || !strings.Contains(errs.Hint(err), "git lfs pull") {
		t.Error(err)
	}
}
