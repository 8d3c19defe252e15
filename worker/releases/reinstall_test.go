//go:build unix

package releases

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
)

// deployAndServe returns the folder of a release that has become the current one, and the node's note on its install.
func (b *bed) deployAndServe(fs files, info fsm.ReleaseInfo) (dir, note string) {
	b.Helper()
	number := b.send(fs, info)
	note = b.await(number, fsm.InstallDone).Why
	dir = b.place(number).Dir
	b.serve()
	return dir, note
}

func (b *bed) wantNote(note string, want ...string) {
	b.Helper()
	for _, text := range want {
		if !strings.Contains(note, text) {
			b.Errorf("the note %q lacks %q", note, text)
		}
	}
	if len(want) == 0 && note != "" {
		b.Errorf("the note is %q, want none", note)
	}
}

func TestAReinstallIsReusedInPlaceOfTheOlderInstall(t *testing.T) {
	b := newBed(t)
	b.tool("npm", installs+`cp "$H/installs" node_modules/a/package.json`)
	fs := files{"package.json": manifest}
	_, note := b.deployAndServe(fs, plain)
	b.wantNote(note)
	dir, note := b.deployAndServe(fs, plain)
	b.wantNote(note, "reused the dependencies", "--reinstall")

	b.write(dir, "node_modules/@by/hand/package.json", "1")
	b.must(os.Chtimes(filepath.Join(dir, "node_modules/@by/hand"), time.Time{}, time.Now()))
	_, note = b.deployAndServe(fs, plain)
	b.wantNote(note, `lacks "@by/hand", which release 2 got`)

	b.stop() // the node misses the release that has asked for the reinstall
	b.send(fs, fsm.ReleaseInfo{Reinstall: 7})
	b.send(fs, fsm.ReleaseInfo{Reinstall: 7})
	b.restart()
	b.expect(b.place(5).Dir, files{"node_modules/a/package.json": "xx"})
	b.serve()
	dir, _ = b.deployAndServe(fs, fsm.ReleaseInfo{Reinstall: 7})
	b.expect(dir, files{"node_modules/a/package.json": "xx"})
}

// packageManager is a real one, with an index on loopback that has the package "word".
type packageManager struct {
	files   files // of the bot
	serve   func(w http.ResponseWriter, r *http.Request, version string)
	upgrade string // as an operator types it after `botnode exec`
	code    string // a pattern for the package's file that has its version
}

var packageManagers = map[string]packageManager{
	"python3": {
		files: files{"requirements.txt": "word"},
		serve: serveWheel, upgrade: "pip install --disable-pip-version-check -U word",
		code: ".venv/lib/*/site-packages/word.py",
	},
	"npm": {
		files: files{"package.json": `{"dependencies": {"word": "*"}}`},
		serve: serveTarball, upgrade: "npm update --no-save --no-audit --no-fund word", code: "node_modules/word/word.js",
	},
}

func serveWheel(w http.ResponseWriter, r *http.Request, version string) {
	if r.URL.Path == "/" {
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprintf(w, `<!DOCTYPE html><a href="word-%s-py3-none-any.whl">word</a>`, version)
		return
	}
	wheel := zip.NewWriter(w)
	defer wheel.Close()
	info := "word-" + version + ".dist-info/"
	for name, text := range map[string]string{
		"word.py": "#" + version, info + "RECORD": "word.py,,\n" + info + "METADATA,,\n" + info + "WHEEL,,\n",
		info + "METADATA": "Metadata-Version: 2.1\nName: word\nVersion: " + version + "\n",
		info + "WHEEL":    "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
	} {
		f, _ := wheel.Create(name)
		fmt.Fprint(f, text)
	}
}

func serveTarball(w http.ResponseWriter, r *http.Request, version string) {
	w.Header().Set("Cache-Control", "no-store")
	fields := fmt.Sprintf(`"name": "word", "version": %q`, version)
	if r.URL.Path == "/word" {
		fmt.Fprintf(w, `{"name": "word", "dist-tags": {"latest": %q}, "versions": {%[1]q: {%s,
			"dist": {"tarball": "http://%s/word-%[1]s.tgz"}}}}`, version, fields, r.Host)
		return
	}
	zipped := gzip.NewWriter(w)
	defer zipped.Close()
	archive := tar.NewWriter(zipped)
	defer archive.Close()
	for name, text := range map[string]string{"package.json": "{" + fields + "}", "word.js": "#" + version} {
		_ = archive.WriteHeader(&tar.Header{Name: "package/" + name, Mode: 0o644, Size: int64(len(text))})
		fmt.Fprint(archive, text)
	}
}

// contentsBeside returns the files of all releases and dependencies but one release.
func (b *bed) contentsBeside(dir string) map[string][]byte {
	all := map[string][]byte{}
	folders, _ := filepath.Glob(b.in.store.files("[0-9d]*"))
	for _, folder := range folders {
		b.must(walk(folder, func(name string, d fs.DirEntry) (err error) {
			if folder != dir && d.Type().IsRegular() {
				all[filepath.Join(folder, name)], err = os.ReadFile(filepath.Join(folder, name))
			}
			return err
		}))
	}
	return all
}

func TestAnUnpinnedPackageGetsItsNewVersion(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: the real pip and npm run")
	}
	for program, manager := range packageManagers {
		t.Run(program, func(t *testing.T) {
			if _, err := exec.LookPath(program); err != nil {
				t.Skipf("it needs %s in PATH: %v", program, err)
			}
			b := newBed(t)
			b.must(os.Remove(filepath.Join(b.home, "bin/node")))
			var newest atomic.Value
			index := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				manager.serve(w, r, newest.Load().(string))
			}))
			defer index.Close()
			b.env = []string{
				"PIP_CONFIG_FILE=/dev/null", "PIP_NO_INDEX=1", "PIP_NO_CACHE_DIR=1", "PIP_FIND_LINKS=" + index.URL + "/",
				"npm_config_registry=" + index.URL, "npm_config_update_notifier=false", "npm_config_cache=" + t.TempDir(),
			}
			b.restart()
			bot := manager.files
			wantVersion := func(dir, want string) {
				t.Helper()
				found, _ := filepath.Glob(filepath.Join(dir, manager.code))
				if got := read("", strings.Join(found, "")); got != "#"+want {
					t.Fatalf("%s has %q, want %s", dir, got, want)
				}
			}
			upgrade := func(dir string) {
				t.Helper()
				before := b.contentsBeside(dir)
				x := install{dir: dir, worker: b.in.o.Worker}
				var out progress
				if err := x.shell(t.Context(), manager.upgrade, out.print); err != nil {
					t.Fatalf("%v: %s", err, out.get().Output)
				}
				if len(before) == 0 || !maps.EqualFunc(before, b.contentsBeside(dir), bytes.Equal) {
					t.Error("the upgrade has changed another release, or the kept dependencies")
				}
				wantVersion(dir, newest.Load().(string))
			}

			newest.Store("1.0.0")
			b.deployAndServe(bot, plain)
			newest.Store("2.0.0")
			dir, note := b.deployAndServe(bot, plain)
			wantVersion(dir, "1.0.0")
			b.wantNote(note, "reused", "--reinstall")

			upgrade(dir)
			dir, note = b.deployAndServe(bot, plain)
			wantVersion(dir, "1.0.0")
			b.wantNote(note, `this release lacks "word`, "--reinstall")

			upgrade(dir)
			dir, note = b.deployAndServe(bot, fsm.ReleaseInfo{Reinstall: 7})
			wantVersion(dir, "2.0.0")
			b.wantNote(note)

			newest.Store("3.0.0")
			dir, _ = b.deployAndServe(bot, fsm.ReleaseInfo{Reinstall: 7})
			wantVersion(dir, "2.0.0")
			wantVersion(b.deploy(bot, fsm.ReleaseInfo{Reinstall: 8}), "3.0.0")
			wantVersion(dir, "2.0.0") // which a rollback gets
		})
	}
}
