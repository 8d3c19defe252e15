package setup

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/workerfiles/compiled"
)

// serverWith returns a folder whose scripts this machine runs. A name that ends in a slash is an empty folder.
func serverWith(t *testing.T, files map[string]string) *Folder {
	bin := t.TempDir()
	for name, text := range map[string]string{"ssh": `for last; do :; done; exec sh -c "$last"`, "sudo": "exit 1"} {
		if err := os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"+text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	dir := t.TempDir()
	for name, text := range files {
		_ = os.MkdirAll(filepath.Dir(dir+"/"+name), 0o700)
		if err := os.WriteFile(dir+"/"+name, []byte(text), 0o600); err != nil && !strings.HasSuffix(name, "/") {
			t.Fatal(err)
		}
	}
	return &Folder{Host: ssh.Host{Name: "old"}, Dir: dir}
}

func TestEachFileIsTakenOrNamed(t *testing.T) {
	// filesOf reads words of the form NAME or NAME=TEXT. A # in a name stands for many numbers.
	filesOf := func(words string) map[string]string {
		files := map[string]string{"bot.js": "code"}
		for word := range strings.FieldsSeq(words) {
			name, text, _ := strings.Cut(word, "=")
			text = strings.NewReplacer(`\r`, "\r", `\n`, "\n").Replace(text)
			for i := range manyFiles {
				files[strings.ReplaceAll(name, "#", fmt.Sprint(i))] = text
			}
		}
		return files
	}
	for name, tt := range map[string]struct {
		release, server string
		named, leave    []string
		want            string // data, secrets, left behind
	}{
		"a year of use": {
			release: "config.json=1 words.json=1", want: "[count guilds uploads] [config.json] []",
			server: "config.json=2 words.json=1 guilds/4711.json uploads/a.png uploads/b/c.png uploads/d.js count",
		},
		"an empty folder":    {server: "uploads/", want: "[uploads] [] []"},
		"a changed file":     {release: "warns.json=1", server: "warns.json=2", want: "[warns.json] [] []"},
		"Windows' line ends": {release: `a.json=1\r\n`, server: `a.json=1\n`, want: "[] [] []"},
		"dependencies":       {server: "node_modules/a/b.db env/pyvenv.cfg env/bin/x .git/HEAD", want: "[] [] []"},
		"a folder with some": {server: "web/node_modules/a web/users.json", want: "[web/users.json] [] []"},
		"keys":               {server: "key.pem .env.production", want: "[.env.production key.pem] [] []"},
		"code, logs and caches": {
			server: "bot.js=older dist/a.js dist/b.json logs/#.txt bot.log .cache/x",
			want:   "[] [] [.cache/x bot.js bot.log dist logs]",
		},
		"data among code": {
			release: "src/a.js", server: "src/a.js src/a.json src/users/1.json dist/a.db dist/a.db-wal dist/a.js",
			want: "[dist/a.db src/a.json src/users] [] [dist/a.js]",
		},
		"a schema":    {release: "db/a.sql", server: "db/a.sql db/a.db db/b.db", want: "[db/a.db db/b.db] [] []"},
		"a template":  {release: "users/new.json", server: "users/new.json users/#.json", want: "[users] [] []"},
		"a new asset": {release: "art/new.png", server: "art/old.png", want: "[art/old.png] [] []"},
		"--files":     {server: "a/1 b/1 b/2", named: []string{"a"}, want: "[a] [] [b]"},
		"--leave": {
			release: "config.json=1", server: "config.json=2 data/a data/old/#",
			leave: []string{"config.json", "./data/old/"}, want: "[data/a] [] [config.json data/old]",
		},
	} {
		b, err := readBotFolder(t.Context(), &Options{
			Dir: folderWith(t, filesOf(tt.release)), From: serverWith(t, filesOf(tt.server)),
			Files: tt.named, Leave: tt.leave,
		})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		var left []string
		for _, each := range b.left {
			left = append(left, each.name)
		}
		if got := fmt.Sprint(b.data, b.secretFiles, left); got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

func TestFoldersThatAreLeftBehindAreMade(t *testing.T) {
	server := map[string]string{}
	for name := range strings.FieldsSeq(`bot.js bot.log logs/errors/1.log logs/1.log tmp/ src/a.js src/logs/a.log
		data/a.json data/logs/a.log dist/a.js dist/maps/a.js.map node_modules/a/b docs/old.md`) {
		server[name] = ""
	}
	release := map[string]string{"bot.js": "code", "src/a.js": "code", "docs/new.md": ""}
	read := func() []string {
		b, err := readBotFolder(t.Context(), &Options{
			Dir: folderWith(t, release), From: serverWith(t, server), Files: []string{"data"},
		})
		if err != nil {
			t.Fatal(err)
		}
		return b.foldersToMake()
	}
	if got, want := fmt.Sprint(read()), "[logs logs/errors src/logs tmp]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for i := range 2 * maxFolders {
		server[fmt.Sprintf("cache/%d/a", i)] = ""
	}
	const want = "[cache logs logs/errors src/logs tmp]"
	if got := fmt.Sprint(read()); got != want {
		t.Errorf("with a large cache: got %s, want %s", got, want)
	}
}

func TestOnlyAStaticProgramIsSentAsItIs(t *testing.T) {
	const dynamic = "/bin/ls"
	if target, _ := compiled.TargetOf(dynamic); target.Loader == "" {
		t.Skip("this system's programs are static")
	}
	b, _ := newBinaries("")
	b.self = dynamic
	if s := b.find(runtime.GOARCH, "1.2.3"); s.isOwn || s.checkout == "" || s.fallback != dynamic {
		t.Errorf("a dynamic program gives %+v", s)
	}
	if testing.Short() {
		return
	}
	built, err := buildIn(t.Context(), folderWith(t, map[string]string{
		"go.mod":              "module " + module + "\n",
		"cmd/botnode/main.go": "package main\nimport _ \"os/user\"\nfunc main() {}\n",
	}), runtime.GOARCH)
	b.self = filepath.Join(folderWith(t, map[string]string{"botnode": string(built)}), "botnode")
	if s := b.find(runtime.GOARCH, "1.2.3"); err != nil || !s.isOwn {
		t.Errorf("a built program gives %+v, %v", s, err)
	}
	b.given = folderWith(t, map[string]string{archiveName("1.2.3", "riscv64"): ""})
	if s := b.find(runtime.GOARCH, "1.2.3"); !s.isOwn {
		t.Errorf("beside the archive for another processor, it gives %+v", s)
	}
}
