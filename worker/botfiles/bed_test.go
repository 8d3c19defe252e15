//go:build linux

package botfiles

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/testkit/memlog"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/link"
)

// bed is a node's working directory with a mover. Its methods take lists of files as words of the form name=text.
type bed struct {
	*testing.T
	o        Options
	m        *Mover
	known    Start
	home     string
	releases []fileset.Set // by number, from 1
	clock    time.Time     // the modification time of the last file that was written
}

func newBed(t *testing.T, homeFiles string, replicated ...string) *bed {
	b := &bed{T: t, home: resolve(t.TempDir()), releases: []fileset.Set{{}}, known: Start{IsAlone: true}}
	b.o = Options{
		Cluster: memlog.NewNode(t, "b"), Settings: link.Settings{Bot: "b", Files: replicated},
		Home: b.home, Store: filepath.Join(b.home, worker.ReleasesDir, "node-a"),
		Own:    []string{b.home + "/var/own", ""},
		Logger: zap.NewNop(),
	}
	b.writeAt(b.home, homeFiles, time.Now().Add(-time.Hour))
	b.restart()
	return b
}

func (b *bed) must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// restart replaces the mover, as after a kill of the node.
func (b *bed) restart() {
	b.m = New(b.o)
	b.m.BringHome()
}

func (b *bed) writeAt(dir, words string, at time.Time) {
	b.Helper()
	for word := range strings.FieldsSeq(words) {
		name, text, _ := strings.Cut(word, "=")
		name = filepath.Join(dir, name)
		b.must(os.MkdirAll(filepath.Dir(name), 0o755))
		b.must(os.WriteFile(name, []byte(strings.ReplaceAll(text, "SQLITE", "SQLite format 3\x00")), 0o644))
		b.must(os.Chtimes(name, at, at))
	}
}

// write writes files in place, each time later than the time before, whatever the file system's resolution.
func (b *bed) write(dir, words string) {
	b.Helper()
	b.clock = slices.MaxFunc([]time.Time{b.clock, time.Now()}, time.Time.Compare).Add(time.Microsecond)
	b.writeAt(dir, words, b.clock)
}

// replace saves a file by renaming a new one over it.
func (b *bed) replace(dir, name, text string) {
	b.Helper()
	b.write(dir, name+".new="+text)
	b.must(os.Rename(filepath.Join(dir, name+".new"), filepath.Join(dir, name)))
}

func (b *bed) dir(release int) string {
	if release == 0 {
		return b.home
	}
	return filepath.Join(b.o.Store, fmt.Sprintf("%d-%016x", release, release), "app")
}

func setOf(words string) fileset.Set {
	all := fileset.Changes{}
	for word := range strings.FieldsSeq(words) {
		name, text, _ := strings.Cut(word, "=")
		all[name] = &fileset.File{Path: name, Contents: fileset.Of([]byte(text))}
	}
	return fileset.Set{}.With(all)
}

// install installs the next release, and returns its folder.
func (b *bed) install(words string) string {
	b.Helper()
	dir := b.dir(len(b.releases))
	b.releases = append(b.releases, setOf(words))
	b.writeAt(dir, words, time.Now().Add(-time.Minute))
	b.must(RecordContents(dir, setOf(words)))
	return dir
}

// start opens a release for a copy, and returns the function that ends the copy.
func (b *bed) start(release int) (end func()) {
	b.Helper()
	at := &worker.Place{Release: uint64(release), Dir: b.dir(release), Files: b.o.Settings.Files}
	b.must(b.m.Enter(at, b.known))
	return func() {
		b.m.Leave(at)
		b.m.BringHome()
	}
}

// list describes the files in a folder. A link has an @ after its name, and the text that it leads to.
func (b *bed) list(dir string) (words []string) {
	b.must(walk(dir, "", func(name string, info fs.FileInfo) error {
		if strings.HasPrefix(name, "botnode-") {
			return fs.SkipDir
		}
		text, _ := os.ReadFile(filepath.Join(dir, name))
		if info.Mode().Type() == fs.ModeSymlink {
			name += "@"
		}
		if !info.IsDir() {
			word := name + "=" + strings.ReplaceAll(string(text), "SQLite format 3\x00", "SQLITE")
			words = append(words, strings.TrimSuffix(word, "="))
		}
		return nil
	}))
	return words
}

// has asserts all that a folder has.
func (b *bed) has(dir, words string) {
	b.Helper()
	b.same(dir, b.list(dir), words)
}

func (b *bed) same(what string, got []string, words string) {
	b.Helper()
	want := slices.Sorted(strings.FieldsSeq(words))
	if !slices.Equal(slices.Sorted(slices.Values(got)), want) {
		b.Fatalf("%s:\n got %q\nwant %q", what, got, want)
	}
}

// hasAside asserts all that was moved aside.
func (b *bed) hasAside(words string) {
	b.Helper()
	var got []string
	for _, folder := range children(b.home, worker.AsideDir) {
		got = append(got, b.list(filepath.Join(b.home, folder))...)
	}
	b.same("aside", got, words)
}
