//go:build linux

package botfiles

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/worker"
)

// These tests are about what an owner does to the working directory, and to the replicated paths.

// replicate changes the replicated paths.
func (b *bed) replicate(paths ...string) {
	b.o.Settings.Files = paths
	b.restart()
}

func TestAReplicatedFolderIsNarrowedToOneFile(t *testing.T) {
	b := newBed(t, "bot.js=0", "data")
	dir := b.install("bot.js=1 data/a.json=a data/b.json=b data/c.js=c")
	b.start(1)()
	b.replicate("data/a.json")
	end := b.start(1)
	b.has(dir, "bot.js=1 data/a.json=a data/b.json=b data/c.js=c")
	end()
	b.has(b.home, "bot.js=0 data/a.json=a data/b.json=b data/c.js=c")
}

func TestAReplicatedFileBehindTheOwnersLink(t *testing.T) {
	b := newBed(t, "bot.js=0", "data/a.json")
	volume := resolve(t.TempDir())
	b.write(volume, "a.json=a b.json=b")
	b.must(os.Symlink(volume, b.home+"/data"))
	dir := b.install("bot.js=1")
	b.must(os.Symlink(volume, dir+"/data")) // as worker/files has left it when all of data was replicated
	b.start(1)
	b.has(dir, "bot.js=1 data/b.json@=b") // worker/files links data/a.json, and needs a real folder for that
	b.has(volume, "a.json=a b.json=b")
}

func TestALargeFolderIsMovedInOneStep(t *testing.T) {
	b := newBed(t, "bot.js=0 data/.gitkeep")
	for i := range manyFiles {
		b.must(os.Link(b.home+"/data/.gitkeep", fmt.Sprintf("%s/data/%d.json", b.home, i)))
	}
	dir := b.install("bot.js=1 data/.gitkeep")
	for range 2 {
		end := b.start(1)
		b.has(b.home, "bot.js=0 data@")
		b.write(dir, "data/new.json=n")
		end()
	}
	if got := len(children(b.home, "data")); got != manyFiles+2 {
		t.Errorf("%d files are back", got)
	}
	b.hasAside("")
}

func TestCodeThatIsNoLongerReplicatedStaysInItsRelease(t *testing.T) {
	b := newBed(t, "bot.js=0", "config.js")
	dir := b.install("bot.js=1 config.js=c")
	b.start(1)()
	b.replicate()
	b.start(1)()
	b.start(1)
	b.has(dir, "bot.js=1 config.js=c")
}

func TestTheReleasesAreDeletedWhileTheyHaveTheFiles(t *testing.T) {
	for _, release := range []int{0, 1} {
		b := newBed(t, "bot.js=0 data/a.json=a xp.json=x", "data")
		b.install("bot.js=1")
		end := b.start(1)
		b.must(os.RemoveAll(filepath.Join(b.home, worker.ReleasesDir)))
		end()
		b.releases = b.releases[:1]
		b.install("bot.js=1")
		end = b.start(release)
		b.write(b.dir(release), "data/a.json=restored xp.json=new")
		end()
		b.has(b.home, "bot.js=0 data/a.json=restored xp.json=new")
	}
}

// The host of a container sees a mounted working directory at another location too.
func TestTheWorkingDirectoryIsMovedAfterACrash(t *testing.T) {
	for _, overlap := range []bool{false, true} {
		b := newBed(t, "bot.js=0 .env=e")
		b.known.IsAlone = !overlap
		b.install("bot.js=1")
		b.start(1)
		moved := filepath.Join(resolve(t.TempDir()), "moved")
		b.must(os.Rename(b.home, moved))
		if _, err := os.ReadFile(moved + "/.env"); err != nil {
			t.Error(err)
		}
		b.o.Store = moved + strings.TrimPrefix(b.o.Store, b.home)
		b.home = moved
		b.o.Home = moved
		b.restart()
		b.has(b.home, "bot.js=0 .env=e")
		b.hasAside("")
	}
}

func TestTheWorkingDirectoryIsALinkThatIsRepointed(t *testing.T) {
	b := newBed(t, "bot.js=0 .env=old")
	b.o.Home = t.TempDir() + "/current"
	b.must(os.Symlink(b.home, b.o.Home))
	b.restart()
	dir := b.install("bot.js=1")
	end := b.start(1)
	next := t.TempDir()
	b.write(next, "bot.js=0 .env=new")
	b.must(putLink(next, b.o.Home))
	end()
	b.start(1)
	b.has(dir, "bot.js=1 .env=new")
	b.has(b.home, "bot.js=0 .env=old")
}

func TestTheOwnersLinksWhereTheReleaseHasFiles(t *testing.T) {
	b := newBed(t, "bot.js=0")
	volume := t.TempDir()
	b.writeAt(volume, "data/xp.json=x config.json=real", time.Now().Add(-time.Hour))
	b.must(os.Symlink(volume+"/data", b.home+"/data"))
	b.must(os.Symlink(volume+"/config.json", b.home+"/config.json"))
	dir := b.install("bot.js=1 data/.gitkeep config.json=example")
	end := b.start(1)
	b.has(dir, "bot.js=1 data/.gitkeep data/xp.json@=x config.json@=real")
	b.write(dir, "data/xp.json=x2 data/new.json=n")
	end()
	b.has(volume, "data/xp.json=x2 data/new.json=n config.json=real")
	b.hasAside("")
}

func TestAHiddenFolderFromBeforeTheFirstDeploy(t *testing.T) {
	b := newBed(t, "bot.js=0 .node-persist/storage/a=a .git/HEAD=g .venv/a=v")
	dir := b.install("bot.js=1")
	b.start(1)
	b.has(dir, "bot.js=1 .node-persist@")
}

func TestTheNodesOwnFolderInOneOfTheBots(t *testing.T) {
	b := newBed(t, "bot.js=0")
	dir := b.install("bot.js=1")
	end := b.start(1)
	b.write(dir, "var/a=a")
	end()
	b.write(b.home, "var/own/state=s")
	b.start(1)
	b.has(dir, "bot.js=1 var/a=a")
}

func TestGitStashDoesNotResetTheBotsFiles(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("it needs git")
	}
	b := newBed(t, "bot.js=0 db.json=seed xp.json=seed", "db.json")
	git := func(script string) { b.must(exec.Command("sh", "-c", `cd "$0" && `+script, b.home).Run()) }
	git("git init -q && git add .")
	b.writeAt(b.home, "db.json=live xp.json=live", time.Now().Add(-time.Minute))
	dir := b.install("bot.js=1 xp.json=seed")
	end := b.start(1)
	git("git checkout -q -- .") // as the first half of `git stash` does
	b.m.TakeEdits()
	b.has(dir, "bot.js=1 db.json=live xp.json=live")
	end()
	b.must(os.RemoveAll(b.home + "/.git"))
	b.has(b.home, "bot.js=0 db.json=live xp.json=live")
}

func TestAFileIsWhereAFolderOfTheBotBelongs(t *testing.T) {
	b := newBed(t, "bot.js=0 notes=n")
	dir := b.install("bot.js=1 notes/.gitkeep")
	end := b.start(1)
	b.write(dir, "notes/a.txt=a")
	end()
	b.start(1)
	b.has(dir, "bot.js=1 notes/.gitkeep notes/a.txt=a")
	b.hasAside("notes=n")
}

func TestAFileWithTheLongestName(t *testing.T) {
	b := newBed(t, "bot.js=0")
	dir := b.install("bot.js=1")
	song := strings.Repeat("a", 255) + "=s"
	end := b.start(1)
	b.write(dir, song)
	end()
	b.start(1)()
	b.has(b.home, "bot.js=0 "+song)
}

func TestVersion02bWasRolledBackToTheOwnersCode(t *testing.T) {
	b := newBed(t, "bot.js=0")
	old := b.install("bot.js=1")
	b.must(os.Remove(filepath.Join(filepath.Dir(old), contentsFile)))
	b.must(save(filepath.Dir(old), "installed.json", map[string]any{"at": time.Now().Add(-time.Second)}))
	b.write(old, "xp.json=old")
	b.write(b.home, "xp.json=live")
	b.must(b.m.Adopt([]string{old}))
	b.start(0)
	b.has(b.home, "bot.js=0 xp.json=live")
	b.hasAside("xp.json=old")
}

func TestLinksThatAnEarlierVersionHasKeptEndAtTheNextRelease(t *testing.T) {
	b := newBed(t, "bot.js=0 .env=e")
	first := b.install("bot.js=1 giveaways.json=seed")
	_, err := b.m.enter(first, start{})
	b.must(err)
	v, err := loadVisit(first)
	b.must(err)
	v.KeepsLinks = true
	b.must(v.save())
	b.write(first, "giveaways.json=five xp.json=x")
	b.restart()
	b.has(first, "bot.js=1 .env@=e giveaways.json@=five xp.json@=x")

	b.replace(first, "xp.json", "x2") // under version 0.2b
	b.restart()
	second := b.install("bot.js=2 giveaways.json=seed")
	end := b.start(2)
	b.has(second, "bot.js=2 .env=e giveaways.json=five xp.json=x2")
	end()
	b.hasAside("")
	if HoldsFiles(first) {
		t.Error("the old release is kept")
	}
}

func TestAnEditOfAFileThatTheBotHasJustCreated(t *testing.T) {
	for _, name := range []string{"xp.json", "data/xp.json"} {
		for _, botWritesLater := range []bool{false, true} {
			b := newBed(t, "bot.js=0")
			dir := b.install("bot.js=1 data/.gitkeep")
			end := b.start(1)
			b.write(dir, name+"=bot")
			b.shows("bot.js=0 " + name + "@=bot")
			b.replace(b.home, name, "owner")
			counts, aside := "=owner", "=bot"
			if botWritesLater {
				b.write(dir, name+"=later")
				counts, aside = "=later", "=owner"
			}
			end()
			b.start(1)
			b.has(dir, "bot.js=1 data/.gitkeep "+name+counts)
			b.hasAside(name + aside)
		}
	}
}
