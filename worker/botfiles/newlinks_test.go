//go:build linux

package botfiles

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/botnode/botnode/worker"
)

// shows asserts all that the home has after the next update of its links.
func (b *bed) shows(words string) {
	b.Helper()
	b.m.UpdateLinks()
	b.has(b.home, words)
}

// age dates all folders back, as if none had got or lost an entry for a minute.
func (b *bed) age() {
	then := time.Now().Add(-time.Minute)
	b.must(filepath.WalkDir(b.home, func(at string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() {
			return err
		}
		return os.Chtimes(at, then, then)
	}))
}

func (b *bed) delete(dir string, names ...string) {
	b.Helper()
	for _, name := range names {
		b.must(os.RemoveAll(filepath.Join(dir, name)))
	}
}

func TestADatabaseHasItsJournalsInTheHome(t *testing.T) {
	for _, db := range []string{"bot.db", "db/main/bot.db"} {
		for _, replicated := range [][]string{nil, {db}} {
			for _, before := range []string{"", db + "=old"} {
				t.Run(fmt.Sprint(db, replicated, before), func(t *testing.T) {
					b := newBed(t, before, replicated...)
					dir := b.install("bot.js=1 db/main/schema.sql=s")
					end := b.start(1)
					b.write(dir, fmt.Sprintf("%s=d %[1]s-wal=w %[1]s-shm=s", db))
					b.shows(fmt.Sprintf("%s@=d %[1]s-wal@=w %[1]s-shm@=s", db))
					b.delete(dir, db+"-wal", db+"-shm")
					b.shows(db + "@=d")

					b.write(dir, db+"-journal=brief")
					b.shows(db + "@=d")
					b.age()
					b.shows(fmt.Sprintf("%s@=d %[1]s-journal@=brief", db))
					b.delete(dir, db+"-journal")
					b.write(dir, db+"-wal=last")
					b.shows(fmt.Sprintf("%s@=d %[1]s-wal@=last", db))

					end()
					b.has(b.home, fmt.Sprintf("%s=d %[1]s-wal=last", db))
					b.start(1)
					b.has(b.home, fmt.Sprintf("%s@=d %[1]s-wal@=last", db))
					b.hasAside("")
				})
			}
		}
	}
}

func TestNewFilesHaveLinksInTheHome(t *testing.T) {
	b := newBed(t, "bot.js=0 config.json=c")
	dir := b.install("bot.js=1 commands/a.js=a words.json=w")
	end := b.start(1)
	b.write(dir, "xp.json=x cards/a.png=p cards/a.js=j commands/custom.js=c dist/bot.js=built dist/db.json=d")
	b.write(dir, "__pycache__/a.pyc=p node_modules/a=n")
	b.shows("bot.js=0 config.json@=c xp.json@=x cards@ commands/custom.js@=c dist/db.json@=d")
	const names = "config.json cards/a.png cards/a.js commands/custom.js dist/db.json"
	b.same("while it runs", b.m.Written(), names+" xp.json")

	b.delete(dir, "xp.json", "config.json")
	b.shows("bot.js=0 cards@ commands/custom.js@=c dist/db.json@=d")
	b.write(dir, "config.json=again")
	b.shows("bot.js=0 config.json@=again cards@ commands/custom.js@=c dist/db.json@=d")
	end()
	b.has(b.home, "bot.js=0 config.json=again cards/a.png=p cards/a.js=j commands/custom.js=c dist/db.json=d")
	b.same("afterwards", b.m.Written(), names)
	b.hasAside("")
}

func TestAStaleJournalNeverStaysBesideALink(t *testing.T) {
	b := newBed(t, "bot.db=d gone.db-wal=stale", "bot.db", "gone.db")
	dir := b.install("bot.js=1")
	end := b.start(1)
	b.write(dir, "bot.db-wal=w gone.db=new")
	b.write(b.home, "bot.db-wal=stale bot.db-journal=stale")
	b.shows("bot.db@=d bot.db-wal@=w gone.db@=new")
	end()
	b.has(b.home, "bot.db=d bot.db-wal=w gone.db=new")
	b.hasAside("bot.db-wal=stale bot.db-journal=stale gone.db-wal=stale")
}

func TestADatabaseOfTheOwnersGetsNoJournalOfTheBots(t *testing.T) {
	for _, replicated := range [][]string{nil, {"bot.db"}} {
		for _, journal := range []string{"", " bot.db-wal=his"} {
			b := newBed(t, "bot.db=d bot.db-wal=w bot.db-shm=s", replicated...)
			b.install("bot.js=1")
			end := b.start(1)
			b.replace(b.home, "bot.db", "his")
			wants := map[string]string{"bot.db": "his", "bot.db-wal": "", "bot.db-shm": ""}
			if journal != "" {
				b.replace(b.home, "bot.db-wal", "his")
				wants["bot.db-wal"] = "his"
			}
			b.m.TakeEdits()
			b.m.UpdateLinks()
			for name, want := range wants {
				if text, _ := os.ReadFile(filepath.Join(b.home, name)); string(text) != want {
					t.Errorf("%v: %s has %q, want %q", replicated, name, text, want)
				}
			}
			end()
			b.has(b.home, "bot.db=his"+journal)
			b.hasAside("bot.db=d bot.db-wal=w bot.db-shm=s")
		}
	}
}

func TestTheOwnerHasDeletedADatabaseButNotItsWAL(t *testing.T) {
	for steps, crashed := 0, true; crashed; steps++ {
		b := newBed(t, "bot.db-wal=stale")
		dir := b.install("bot.js=1")
		end := b.start(1)
		b.write(dir, "bot.db=d bot.db-wal=w")
		b.shows("bot.db@=d bot.db-wal@=w")
		crashed = crashes(steps, end)
		b.restart()
		b.has(b.home, "bot.db=d bot.db-wal=w")
		b.hasAside("")
	}
}

func TestACrashLeavesNoLinkToADeletedFile(t *testing.T) {
	b := newBed(t, "bot.db=d")
	dir := b.install("bot.js=1 a/b/words.json=w")
	b.start(1)
	b.write(dir, "bot.db-wal=w a/b/new.db=n a/b/new.db-wal=w cards/a.png=p")
	b.shows("bot.db@=d bot.db-wal@=w a/b/new.db@=n a/b/new.db-wal@=w cards@")
	b.delete(dir, "bot.db", "bot.db-wal", "a")
	b.restart()
	b.has(b.home, "cards/a.png=p")
	b.hasAside("")
}

func TestTheReleasesAreDeletedWhileAJournalHasALink(t *testing.T) {
	b := newBed(t, "db/bot.db=d db/bot.db-wal=w", "db/bot.db")
	b.install("bot.js=1")
	b.start(1)
	b.delete(b.home, worker.ReleasesDir)
	b.restart()
	b.start(0)
	b.has(b.home, "")
}

func TestNewFilesOfOverlappingCopies(t *testing.T) {
	b := newBed(t, "")
	b.known.IsAlone = false
	first := b.install("bot.js=1")
	endFirst := b.start(1)
	b.write(first, "bot.db=SQLITE bot.db-wal=w cards/a.png=a")
	b.shows("bot.db@=SQLITE bot.db-wal@=w cards@")
	second := b.install("bot.js=2 cards/blank.png=b")
	endSecond := b.start(2)
	b.write(second, "cards/c.png=c")
	b.shows("bot.db@=SQLITE bot.db-wal@=w cards@")
	b.has(first, "bot.js=1 bot.db=SQLITE bot.db-wal=w cards/a.png=a")
	endFirst()
	b.shows("bot.db@=SQLITE bot.db-wal@=w cards/a.png=a cards/c.png@=c")
	endSecond()
	b.has(b.home, "bot.db=SQLITE bot.db-wal=w cards/a.png=a cards/c.png=c")
	b.hasAside("")
}

func TestANewDatabaseBehindTheOwnersLink(t *testing.T) {
	b := newBed(t, "")
	volume := resolve(t.TempDir())
	b.must(os.Symlink(volume, b.home+"/data"))
	dir := b.install("bot.js=1 data/.gitkeep")
	end := b.start(1)
	b.write(dir, "data/bot.db=d data/bot.db-wal=w")
	b.m.UpdateLinks()
	b.has(volume, "bot.db@=d bot.db-wal@=w")
	end()
	b.has(volume, "bot.db=d bot.db-wal=w")
	b.hasAside("")
}

func TestTheOwnerHasLinkedAFolderOfTheReleaseHimself(t *testing.T) {
	b := newBed(t, "")
	dir := b.install("bot.js=1")
	end := b.start(1)
	b.write(dir, "data/bot.db=d")
	b.must(os.Symlink(dir+"/data", b.home+"/data"))
	b.shows("data@")
	end()
	b.has(resolve(b.home+"/data"), "bot.db=d")
}

func TestAnUnchangedFolderIsNotRead(t *testing.T) {
	b := newBed(t, "")
	dir := b.install("bot.js=1")
	b.start(1)
	b.age()
	b.shows("")
	was := modified(dir)
	b.write(dir, "xp.json=x")
	b.must(os.Chtimes(dir, was, was))
	b.shows("")
	b.write(dir, "warns.json=w")
	b.shows("xp.json@=x warns.json@=w")
}

func TestTheFoldersOfALargeReleaseTakeTurns(t *testing.T) {
	b := newBed(t, "")
	dir := b.dir(1)
	for i := range 2 * foldersPerCall {
		b.must(os.MkdirAll(fmt.Sprint(dir, "/", i), 0o700))
	}
	b.install("bot.js=1")
	b.start(1)
	b.shows("")
	b.write(dir, "10/a=a 11/a=a 12/a=a")
	for count := range 3 {
		b.m.UpdateLinks()
		if got := b.list(b.home); len(got) != count+1 {
			t.Fatalf("after %d calls: %q", count+1, got)
		}
	}
}
