//go:build linux

package botfiles

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/worker"
)

func TestReplicatedFilesAreRealInARelease(t *testing.T) {
	b := newBed(t, "bot.js=0 config.js=c data/a.json=a db/bot.db=d db/bot.db-wal=w",
		"config.js", "data", "db/bot.db", "new.db")
	dir := b.install("bot.js=1")
	end := b.start(1)
	b.has(dir, "bot.js=1 config.js=c data/a.json=a db/bot.db=d db/bot.db-wal=w")
	b.has(b.home, "bot.js=0 config.js@=c data@ db/bot.db@=d db/bot.db-wal@=w new.db@")

	b.must(os.RemoveAll(dir + "/data"))
	b.write(dir, "data/b.json=b new.db=n")
	b.must(os.Remove(dir + "/config.js"))
	end()
	b.has(b.home, "bot.js=0 data/b.json=b db/bot.db=d db/bot.db-wal=w new.db=n")
	b.hasAside("")
}

func TestWhatTheBotWritesStays(t *testing.T) {
	b := newBed(t, "bot.js=0")
	first := b.install("bot.js=1 commands/a.js=a old.js=o data/.gitkeep")
	end := b.start(1)
	b.write(first, "welcome.png=w data/xp.json=x commands/custom.js=c .session/a/b.js=s bot.log=l")
	b.write(first, "dist/bot.js=built dist/db.json=d __pycache__/a.pyc=p node_modules/.cache/a=n")
	const ofTheBot = "welcome.png=w data/xp.json=x commands/custom.js=c .session/a/b.js=s bot.log=l dist/db.json=d"
	const names = "welcome.png data/xp.json commands/custom.js .session/a/b.js bot.log dist/db.json"
	b.same("while it runs", b.m.Written(), names)
	end()
	b.has(b.home, "bot.js=0 "+ofTheBot)
	b.same("afterwards", b.m.Written(), names)

	second := b.install("bot.js=2 commands/b.js=b data/.gitkeep")
	end = b.start(2)
	b.has(second, "bot.js=2 commands/b.js=b data/.gitkeep "+ofTheBot)
	b.same("in the next release", b.m.Written(), names)
	b.replace(second, "welcome.png", "w2")
	b.must(os.Remove(second + "/bot.log"))
	end()

	b.start(1)
	b.has(first, "bot.js=1 commands/a.js=a old.js=o data/.gitkeep dist/bot.js=built __pycache__/a.pyc=p "+
		"node_modules/.cache/a=n welcome.png=w2 data/xp.json=x commands/custom.js=c .session/a/b.js=s dist/db.json=d")
	b.hasAside("")
}

func TestTheOwnersFilesGoInButNotHisCode(t *testing.T) {
	const stays = "bot.js=0 gone/old.js=o words.json=0 package-lock.json=l .git/HEAD=g node_modules/a/a.json=n " +
		"env/pyvenv.cfg=v var/own/state=s joe/node.lock botnode.yaml=y "
	const goes = ".env=e config.json=c data/a/b.json=b gone/x.json=x var/v.txt=v"
	b := newBed(t, stays)
	dir := b.install("bot.js=1 words.json=1")
	b.start(1)()
	b.writeAt(b.home, goes, time.Now().Add(-time.Hour))
	end := b.start(1)
	b.has(dir, "bot.js=1 words.json=1 "+goes)
	b.same("only read", b.m.Written(), "")
	b.write(dir, "data/a/b.json=b")
	b.same("written", b.m.Written(), "data/a/b.json")
	end()
	b.has(b.home, stays+goes)
	b.has(dir, "bot.js=1 words.json=1")
	b.same("afterwards", b.m.Written(), "data/a/b.json")
}

func TestFilesFromBeforeTheFirstReleaseAreTheBots(t *testing.T) {
	b := newBed(t, "bot.js=0 config.json=c backups/b0/xp.json=x dist/words.json=w")
	b.install("bot.js=1")
	b.start(1)
	b.same("never written again", b.m.Written(), "config.json backups/b0/xp.json")
}

func TestUnknownFilesInAHomeWithoutCodeAreOnlyLinked(t *testing.T) {
	b := newBed(t, ".env=e www/index.html=w")
	b.o.Settings.NeedsRelease = true
	b.restart()
	dir := b.install("bot.js=1")
	b.start(1)
	b.has(dir, "bot.js=1 .env@=e www@")
	b.has(b.home, ".env=e www/index.html=w")
}

func TestNothingUnknownIsTakenFromAUsersHome(t *testing.T) {
	b := newBed(t, "bot.js=0 notes.txt=n")
	t.Setenv("HOME", b.home)
	dir := b.install("bot.js=1")
	b.start(1)
	b.has(dir, "bot.js=1")
}

func TestTheOwnersLinkStaysALink(t *testing.T) {
	b := newBed(t, "bot.js=0", "data")
	shared := t.TempDir()
	b.write(shared, "a.json=a")
	b.must(os.Symlink(shared, b.home+"/data"))
	b.must(os.Symlink(shared+"/a.json", b.home+"/config.json"))
	dir := b.install("bot.js=1")
	at := &worker.Place{Release: 1, Dir: dir, Files: []string{"data"}}
	b.must(b.m.Enter(at, b.known))
	b.same("moved", at.Moved, "")
	b.has(dir, "bot.js=1 config.json@=a")
	b.m.Leave(at)
	b.m.BringHome()
	b.has(b.home, "bot.js=0 config.json@=a data@")
	b.has(shared, "a.json=a")
}

func TestATrackedFileThatTheBotHasChanged(t *testing.T) {
	b := newBed(t, "bot.js=0 giveaways.json=seed")
	const code = " config.js=c dist/a.js=a package-lock.json=l words.json=w"
	first := b.install("giveaways.json=seed" + code)
	conflicts := func(next, want string) {
		t.Helper()
		replaced, _ := b.m.Conflicts(first, b.releases[1], setOf(next))
		b.same("conflicts with "+next, replaced, want)
	}
	end := b.start(1)
	b.write(first, "giveaways.json=five new.json=n words.json=w dist/a.js=built package-lock.json=changed")
	for range 2 { // while the bot runs, and after its end
		conflicts("giveaways.json=seed"+code, "")
		conflicts("giveaways.json=five new.json=n words.json=other", "")
		conflicts("giveaways.json=other new.json=other", "giveaways.json new.json")
		end()
		end = func() {}
	}
	b.write(first, "config.js=changed")
	conflicts(code, "config.js")
	conflicts("other.js=c", "config.js")
	b.hasAside("giveaways.json=seed")

	second := b.install("giveaways.json=seed")
	end = b.start(2)
	b.has(second, "giveaways.json=five new.json=n")
	end()

	// This is what --leave-files does, once.
	third := b.install("giveaways.json=other")
	for _, want := range []string{"other", "six"} {
		_, err := b.m.enter(third, start{replacesFiles: true, exclusive: true})
		b.must(err)
		b.has(third, "new.json=n giveaways.json="+want)
		b.write(third, "giveaways.json=six")
		b.restart()
	}
	b.hasAside("giveaways.json=seed giveaways.json=five")
	b.start(1)
	if !slices.Contains(b.list(first), "giveaways.json=six") {
		t.Errorf("after a rollback: %q", b.list(first))
	}
}

func TestTheFirstReleaseKeepsWhatHasChangedOnTheMachine(t *testing.T) {
	for name, tell := range map[string]func(b *bed){
		"it is newer than the code": func(b *bed) { b.write(b.home, "giveaways.json=five") },
		"the survey has seen it": func(b *bed) {
			b.writeAt(b.home, "giveaways.json=five", time.Now().Add(-2*time.Hour))
			b.known.SeenWriting = []string{"giveaways.json"}
		},
		"git knows": func(b *bed) {
			if _, err := exec.LookPath("git"); err != nil {
				b.Skip("it needs git")
			}
			b.write(b.home, "words.json=old") // as after a pull
			b.must(exec.Command("sh", "-c", `cd "$0" && git init -q && git add .`, b.home).Run())
			b.writeAt(b.home, "giveaways.json=five", time.Now().Add(-2*time.Hour))
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBed(t, "bot.js=0 giveaways.json=none words.json=old")
			tell(b)
			b.restart()
			dir := b.install("bot.js=1 giveaways.json=none words.json=new")
			end := b.start(1)
			b.has(dir, "bot.js=1 giveaways.json=five words.json=new")
			end()

			b.write(b.home, "words.json=draft")
			b.start(1)
			b.has(dir, "bot.js=1 giveaways.json=five words.json=new")
		})
	}
}

func TestANewReplicatedPathBeginsWithWhatTheBotHasUsed(t *testing.T) {
	b := newBed(t, "bot.js=0 data/words.json=0")
	dir := b.install("bot.js=1 data/words.json=1 data/xp.json=seed")
	end := b.start(1)
	b.write(dir, "data/xp.json=x")
	end()
	b.o.Settings.Files = []string{"data"}
	b.restart()
	b.start(1)
	b.has(dir, "bot.js=1 data/words.json=1 data/xp.json=x")
	b.has(b.home, "bot.js=0 data@")
	b.hasAside("data/words.json=0")
}

func TestAFileAndAFolderOfOneName(t *testing.T) {
	b := newBed(t, "bot.js=0 owners/a.txt=o")
	first := b.install("bot.js=1")
	end := b.start(1)
	b.write(first, "file=f folder/a.txt=a")
	end()
	second := b.install("file/a.js=2 folder=2 owners=2")
	end = b.start(2)
	b.has(second, "file/a.js=2 folder=2 owners=2")
	end()
	b.has(b.home, "bot.js=0 owners/a.txt=o file=f folder/a.txt=a")
}

func TestTheOwnersCodeIsNeverReplaced(t *testing.T) {
	b := newBed(t, "bot.ts=0 bot.js=0")
	dir := b.install("bot.ts=1")
	end := b.start(1)
	b.write(dir, "bot.js=built bot.ts=changed")
	end()
	b.has(b.home, "bot.ts=0 bot.js=0")
	b.hasAside("")
}

func TestAnEditThatReplacesTheLink(t *testing.T) {
	b := newBed(t, "bot.js=0 .env=e config.json=c xp.json=x", ".env")
	dir := b.install("bot.js=1")
	end := b.start(1)
	b.replace(b.home, ".env", "edited")
	b.replace(b.home, "config.json", "edited")
	b.replace(b.home, "xp.json", "edited")
	b.write(dir, "xp.json=later")
	b.m.TakeEdits()
	b.has(dir, "bot.js=1 .env=edited config.json=c xp.json=later")
	end()
	b.has(b.home, "bot.js=0 .env=edited config.json=edited xp.json=later")
	b.hasAside(".env=e config.json=c xp.json=edited")
}

func TestOverlappingCopiesShareFilesThroughLinks(t *testing.T) {
	b := newBed(t, "bot.js=0 .env=e")
	b.known.IsAlone = false
	first := b.install("bot.js=1")
	endFirst := b.start(1)
	b.write(first, "xp.json=x bot.db=SQLITE")
	second := b.install("bot.js=2")
	endSecond := b.start(2)
	b.has(second, "bot.js=2 .env@=e xp.json@=x bot.db@=SQLITE")

	b.write(first, "late.json=l")
	endFirst()
	b.has(b.home, "bot.js=0 .env=e xp.json=x late.json=l")
	b.has(second, "bot.js=2 .env@=e xp.json@=x late.json@=l bot.db@=SQLITE")
	if !HoldsFiles(first) {
		t.Error("the release with the open database may be deleted")
	}

	b.replace(second, "xp.json", "x2")
	endSecond()
	b.has(b.home, "bot.js=0 .env=e xp.json=x2 late.json=l bot.db=SQLITE")
	b.has(first, "bot.js=1")
	b.hasAside("")
	if HoldsFiles(first) || HoldsFiles(second) {
		t.Error("an empty release is kept")
	}
}

func TestFilesOfVersion02bComeHome(t *testing.T) {
	b := newBed(t, "bot.js=0 data/a.json=a", "data")
	old := b.install("bot.js=1 giveaways.json=seed words.json=w")
	b.must(os.Remove(filepath.Join(filepath.Dir(old), contentsFile)))
	b.must(save(filepath.Dir(old), "installed.json", map[string]any{"at": time.Now().Add(-time.Second)}))
	b.must(os.Symlink(b.home+"/data", old+"/data"))
	b.write(old, "giveaways.json=five img/a.png=p")
	b.must(b.m.Adopt([]string{old}))
	b.same("before a start", b.m.Written(), "giveaways.json img/a.png")
	dir := b.install("bot.js=2 giveaways.json=seed")
	b.start(2)
	b.has(dir, "bot.js=2 giveaways.json=five img/a.png=p data/a.json=a")
}

// crashes calls f, and stops it after a number of changes of the disk. It reports whether f got that far.
func crashes(steps int, f func()) (crashed bool) {
	type crash struct{}
	afterStep = func() {
		if steps--; steps < 0 {
			panic(crash{})
		}
	}
	defer func() {
		afterStep = func() {}
		if v := recover(); v != nil {
			if _, crashed = v.(crash); !crashed {
				panic(v)
			}
		}
	}()
	f()
	return false
}

func TestACrashAtAnyStepOfASwitchLosesNothing(t *testing.T) {
	const written = "data/a.json=a2 bot.db=d2 bot.db-wal=w2 giveaways.json=five new.db=n new.db-journal=j img/a.png=p"
	const kept = written + " .env=e"
	steps := 0
	for crashed := true; crashed; steps++ {
		b := newBed(t, "bot.js=0 data/a.json=a bot.db=d bot.db-wal=w .env=e giveaways.json=seed", "data", "bot.db")
		first := b.install("bot.js=1 giveaways.json=seed")
		second := b.install("bot.js=2 giveaways.json=seed")
		end := b.start(1)
		b.write(first, written)
		crashed = crashes(steps, func() {
			b.m.UpdateLinks()
			end()
			b.start(2)
		})
		crashes(steps%7, b.restart) // the recovery is interrupted too
		b.restart()
		b.has(b.home, "bot.js=0 "+kept)
		b.hasAside("giveaways.json=seed")
		end = b.start(2)
		b.has(second, "bot.js=2 "+kept)
		end()
	}
	if steps < 30 {
		t.Errorf("the switch has only %d steps", steps)
	}
}
