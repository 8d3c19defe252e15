//go:build unix

package pack

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/trust"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// folder makes files from NAME, NAME=TEXT and NAME=->TARGET.
func folder(t *testing.T, files ...string) string {
	dir := t.TempDir()
	for _, file := range files {
		name, text, _ := strings.Cut(file, "=")
		name = filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(name), 0o755))
		if target, isLink := strings.CutPrefix(text, "->"); isLink {
			must(t, os.Symlink(target, name))
		} else {
			must(t, os.WriteFile(name, []byte(text+"\n"), 0o644))
		}
	}
	return dir
}

func names(set fileset.Set) string {
	var all []string
	for f := range set.All() {
		if f.Kind != fileset.Folder && filepath.Base(f.Path) != ".gitignore" {
			all = append(all, f.Path)
		}
	}
	return strings.Join(all, " ")
}

func packed(t *testing.T, o Options) *Packed {
	t.Helper()
	o.MaxBytes = 1 << 20
	r, err := Release(t.Context(), o)
	must(t, err)
	return r
}

func wantText(t *testing.T, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestRelease(t *testing.T) {
	for _, tt := range []struct {
		name, dir      string
		files, include []string
		want, refused  string
	}{
		{name: "always left out", want: "bot.js lavalink/node.json venv/code.py", files: []string{
			"bot.js", ".git/HEAD", "a/node_modules/x", "e/pyvenv.cfg", "venv/code.py", "a/__pycache__/x", ".env",
			"a/.env", `joe/node.json={"incarnation":1}`, "lavalink/node.json={}", "botnode-aside/x", ".botnode-files",
			"botnode-releases/x", "data/x", "bot.db", "bot.db-wal", "token", ".gitignore=!.env\n!joe",
			"ops=" + trust.NewAdminToken("a.b").Text(),
		}},
		{name: "a fetched backup", files: []string{"a.backup=BNBACKUP\x01", "own.backup=text"}, want: "own.backup"},
		{name: "BOM and CRLF", files: []string{".gitignore=\ufeffa\r\nb/\r", "a", "b/x", "c"}, want: "c"},
		{name: "UTF-16", files: []string{".gitignore=\xff\xfea\x00\r\x00\n\x00#", "a", "c"}, want: "c"},
		{name: "a parent's rules", dir: "x/bot", want: "b keep.key", files: []string{
			".gitignore=*.key\n/x/bot/a\n/b", "x/.gitignore=!keep.key", "x/bot/a", "x/bot/b", "x/bot/c.key", "x/bot/keep.key",
		}},
		{name: "above the repository", dir: "bot", files: []string{".gitignore=a", "bot/.git", "bot/a"}, want: "a"},
		{name: "an ignored folder", dir: "dist", files: []string{".gitignore=dist/\nb", "dist/a", "dist/b"}, want: "a"},
		{name: "include", include: []string{"./dist/x/"}, want: "dist/x/a", files: []string{
			".gitignore=dist", "dist/x/a", "dist/x/.env", "dist/y",
		}},
		{name: "variants of .env", include: []string{".env.public", "a"}, want: ".env.a.example .env.public .envrc",
			files: []string{".env.production", "a/.env.local", ".env.a.example", ".env.public", ".envrc"}},
		{name: "include a secret", files: []string{".env"}, include: []string{".env"}, refused: "files put .env"},
		{name: "include a typo", files: []string{"a"}, include: []string{"b"}, refused: "no such file"},
		{name: "include a parent", files: []string{"a"}, include: []string{".."}, refused: "not a path inside"},
		{name: "a link inside", files: []string{"a", "b/l=->../a"}, want: "a b/l"},
		{name: "a link out", files: []string{"a", "l=->../a"}, refused: "outside"},
		{name: "an ignored link out", files: []string{"a", "l=->../a", ".gitignore=l"}, want: "a"},
		{name: "nothing", files: []string{".env"}, refused: "no code"},
		{name: "a data directory", files: []string{"a", "node.lock"}, refused: "data directory"},
		{name: "too large", files: []string{"a=" + strings.Repeat("x", 1<<20)}, refused: `at "a"`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := filepath.Join(folder(t, tt.files...), tt.dir)
			must(t, syscall.Mkfifo(filepath.Join(dir, "pipe"), 0o600))
			r, err := Release(t.Context(), Options{
				Dir: dir, Include: tt.include, Replicated: []string{"data", "bot.db"}, TokenFile: dir + "/token",
				MaxBytes: 1 << 20,
			})
			if tt.refused != "" && err != nil && strings.Contains(err.Error(), tt.refused) {
				return
			}
			if err != nil || tt.refused != "" || names(r.Set) != tt.want {
				t.Errorf("%q, %v; want %q", names(r.Set), err, tt.want+tt.refused)
			}
		})
	}
}

func TestDataThatTheClusterLacksIsNamed(t *testing.T) {
	absent := []string{".env", "data", "var/db", "var/none"}
	r, err := Release(t.Context(), Options{
		Dir: folder(t, ".gitignore=data/\nvar\nhad", ".env", "data/a", "var/db", "had"), MaxBytes: 1 << 20,
		Replicated: append([]string{"had"}, absent...), Absent: absent,
	})
	must(t, err)
	if !slices.EqualFunc(r.Omitted, absent[:3], func(o Omission, name string) bool { return o.Why == whyAbsent(name) }) {
		t.Error(r.Omitted)
	}
}

func git(t *testing.T, dir string, args ...string) string {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip(err)
	}
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	args = append([]string{"-C", dir, "-c", "user.name=a", "-c", "user.email=a@example.org"}, args...)
	out, err := exec.CommandContext(t.Context(), "git", args...).Output()
	must(t, err)
	return string(out)
}

func TestIgnoresAsGitDoes(t *testing.T) {
	dir := folder(t, "a.js", "a.key", "#x", "src/a.js", "src/a.key", "src/lib/a.js", "lib/a.js", "lib/b/a.key", "b",
		"[id]/a.js", "[id]/c", "[id]/.gitignore=/c\n!a.js", `back\slash.key`)
	git(t, dir, "init")
	for _, rules := range []string{
		"*\n!*/\n!*.js", "*.key\n!src", "/*\n!/src\n*.key", "lib/**\n!lib/a.js", "lib\n!lib/a.js", "b/", "/lib", "\\#x",
		"**/lib/*.js", "a.[jk]* ", "src/*\n!src/lib", "a.js", "back*", "slash.key",
	} {
		must(t, os.WriteFile(dir+"/.gitignore", []byte(rules), 0o644))
		want := strings.Split(git(t, dir, "ls-files", "-zo", "--exclude-per-directory=.gitignore"), "\x00")
		want = slices.DeleteFunc(want, func(s string) bool { return s == "" || strings.HasSuffix(s, ".gitignore") })
		if got := names(packed(t, Options{Dir: dir}).Set); got != strings.Join(want, " ") {
			t.Errorf("%q: %s; git has %s", rules, got, want)
		}
	}
}

func TestCommit(t *testing.T) {
	dir := folder(t, "bot/a", "other")
	git(t, dir, "init")
	if got := Commit(t.Context(), dir); got != "" {
		t.Errorf("without a commit: %q", got)
	}
	git(t, dir, "add", "bot")
	git(t, dir, "commit", "-m", "a")
	head := git(t, dir, "rev-parse", "HEAD")[:12]
	if bot, all := Commit(t.Context(), dir+"/bot"), Commit(t.Context(), dir); bot != head || all != head+"-dirty" {
		t.Errorf("%q and %q at %s", bot, all, head)
	}
}

func TestADatabaseMovesWithItsJournals(t *testing.T) {
	set, err := Load(folder(t, "a.db=new", "a.db-wal=log", "a.db-shm", "a.db2")+"/a.db", "data/bot.db")
	if err != nil || names(set) != "data/bot.db data/bot.db-wal" {
		t.Fatalf("%s, %v", names(set), err)
	}
	to := folder(t, "b.db-journal", "b.db-shm")
	if Save(set, "data/bot.db", to+"/b.db", false) == nil || Save(set, "data", to, true) == nil {
		t.Error("saved beside a stale journal, or over a folder")
	}
	must(t, Save(set, "data/bot.db", to+"/b.db", true))
	must(t, Save(set, "data", to+"/all/", false))
	entries, _ := os.ReadDir(to)
	got := ""
	for _, e := range entries {
		info, _ := e.Info()
		got += e.Name() + " " + info.Mode().String() + " "
	}
	if got != "all drwx------ b.db -rw------- b.db-wal -rw------- " {
		t.Error(got)
	}
	if again, err := Load(to+"/all", "data"); err != nil || again.Sum() != set.Sum() {
		t.Errorf("%s, %v", names(again), err)
	}
}

func TestFoldersAreAddedWhereNothingIs(t *testing.T) {
	o := Options{
		Dir:        folder(t, "bot.js", "src/a.js", "logs/1.log", "tmp", ".gitignore=logs"),
		Folders:    []string{"logs", "logs/errors/", "src", "src/out", "tmp/a", "data/cache"},
		Replicated: []string{"data"},
	}
	var entries []string
	for f := range packed(t, o).Set.All() {
		entries = append(entries, f.Path)
	}
	wantText(t, strings.Join(entries, " "), ".gitignore bot.js logs/errors src/a.js src/out tmp")
	o.Folders = []string{"../logs"}
	o.MaxBytes = 1 << 20
	_, err := Release(t.Context(), o)
	wantText(t, fmt.Sprint(err),
		`folders in the project file: "../logs" is not a path inside the bot's folder, such as data/bot.db`)
}

func TestACredentialIsFoundInEachEncoding(t *testing.T) {
	const token = "bnadmin.name.0123456789abcdef0123456789abcdef"
	wide := strings.Join(strings.Split(token, ""), "\x00")
	for text, want := range map[string]bool{
		token: true, "\ufeff" + token + "\r\n": true, "\xff\xfe" + wide + "\x00": true, "\xfe\xff\x00" + wide: true,
		"": false, "bn": false, "// " + token: false,
	} {
		file := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if info, err := os.Stat(file); err != nil || IsCredential(file, info) != want {
			t.Errorf("%q: want %t; %v", text, want, err)
		}
	}
}

func TestManyFilesAreSaved(t *testing.T) {
	files := fileset.Changes{}
	for i := range 150 {
		// The files of a folder come both before and after those of its subfolder.
		name := fmt.Sprintf("data/%d/%s%d", i%3, []string{"a", "m/a", "z"}[i/50], i)
		files[name] = &fileset.File{Path: name, Contents: fileset.Of([]byte(name))}
	}
	want := fileset.Set{}.With(files)
	local := filepath.Join(t.TempDir(), "out")
	if err := Save(want, "data", local, false); err != nil {
		t.Fatal(err)
	}
	if got, err := Load(local, "data"); err != nil || got.Sum() != want.Sum() {
		t.Errorf("%q: %v", got.Paths(), err)
	}
}
