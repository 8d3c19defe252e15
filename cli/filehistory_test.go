package cli

import (
	"path/filepath"
	"testing"
	"time"
)

func TestFilesComeBackFromAnySecond(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		b.during(b.serves(1, 0), "deploy "+b.dir, 0)
		b.writes("data/a", "first", "data/b", "first")
		first := time.Now().Format(time.TimeOnly)
		time.Sleep(5 * time.Second) // on the virtual clock
		b.writes("data/a", "second", "data/b", "second")
		time.Sleep(25 * time.Second)
		b.writes("data/a", "wrecked", "data/new", "new")
		time.Sleep(10 * time.Second)
		b.run("files get data/a --at 30s --out -", 1, "admin")
		b.as("ops")
		b.run("files get data/a --at "+first+" --out -", 0, "^first$")
		b.run("files get data/a --at 5s --out -", 0, "^wrecked$")
		b.run("files get data/new --at 30s --out -", 1, `file "data/new"`)
		b.run("files list --at 30s", 0, `data/b +file +6 B`)
		b.run("files get data/a --at soon --out -", 2, "no time such as 90s")
		b.run("files get data/a --at 5s --backup x --out -", 2, "--backup and --at")
		b.run("files get data/a --at 1h --out -", 1,
			`the history has no files from .*; it has each second from .* to now`, "there is no backup")
		b.during(b.restartsForPut(1), "files restore 30s --yes", 0, `the version of .* is from 31 s ago`,
			`files get PATH --at \d+-\d+-\d+T`, `data/new +3 B +no file`, "`botnode files restore saved-1`")
		b.hasFiles("data/a", "second", "data/b", "second")
		b.during(b.restartsForPut(2), "files restore --yes "+first+" data/b", 0)
		b.hasFiles("data/a", "second", "data/b", "first")
	})
}

func TestTheHistoryOutlastsTheRestoreOfABackup(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		b.during(b.serves(1, 0), "deploy "+b.dir, 0)
		b.as("ops")
		b.writes("data/a", "in the backup")
		backup := filepath.Join(b.TempDir(), "backup")
		b.run("backup save "+backup, 0)
		b.writes("data/a", "later")
		later := time.Now().Format(time.TimeOnly)
		time.Sleep(5 * time.Second) // on the virtual clock
		b.as("ops")
		b.run("backup restore --yes "+backup, 0)
		time.Sleep(5 * time.Second)
		b.run("files get data/a --at "+later+" --out -", 0, "^later$")
		b.run("files get data/a --at 1s --out -", 0, "^in the backup$")
	})
}

func TestRollbackSaysHowToUndoTheReleasesWrites(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		b.during(b.serves(1, 0), "deploy "+b.dir, 0)
		b.writes("data/a", "good")
		writeInto(b.T, b.dir, "bot.js=two")
		b.during(b.serves(2, 1), "deploy --now "+b.dir, 0)
		b.writes("data/a", "wrecked") // in the same second
		b.during(b.serves(3, 2), "rollback", 0,
			"release 2 has written to the bot's files.*`botnode files restore --before-release 2`")
		b.as("ops")
		b.run("files restore --before-release 9", 1, "no moment at which release 9", "it has each second")
		b.run("files restore --before-release 2 5s data", 2, "takes the place of")
		b.run("files get data/a --before-release 2 --out -", 0, "^good$")
		b.during(b.restartsForPut(3), "files restore --before-release 2 --yes", 0,
			"the version before release 2 is from")
		b.hasFiles("data/a", "good")
	})
}
