package cli

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// writes commits files as the worker's, from pairs of a path and its contents.
func (b *deployBed) writes(pairs ...string) {
	b.Helper()
	changes := fileset.Changes{}
	for pair := range slices.Chunk(pairs, 2) {
		changes[pair[0]] = &fileset.File{Path: pair[0], Contents: fileset.Of([]byte(pair[1]))}
	}
	b.commit(&fsm.ClaimFiles{Bot: input.DefaultBot, Node: b.lab.Node("joe").Self(), Rev: b.files().Rev, Claim: 1})
	f := b.files()
	head := fsm.WriteFiles{Bot: input.DefaultBot, To: fsm.ToFiles, Rev: f.Rev, ID: f.Rev, Claim: 1, Paths: f.InForce}
	for write := range head.Commands(f.Set, fileset.Set{}.With(changes)) {
		b.commit(write)
	}
}

func (b *deployBed) files() (f fsm.Files) {
	b.await(func(bot *fsm.Bot) bool {
		f = bot.Files
		return true
	})
	return f
}

func (b *deployBed) hasFiles(pairs ...string) {
	b.Helper()
	var got []string
	for f := range b.files().Set.All() {
		got = append(got, f.Path, string(f.Bytes()))
	}
	if !slices.Equal(got, pairs) {
		b.Fatalf("the files are %q, want %q", got, pairs)
	}
}

// restartsForPut ends a copy when a put waits for that, and has the next one serve.
func (b *deployBed) restartsForPut(old uint64) func() {
	return func() {
		b.await(func(bot *fsm.Bot) bool { return bot.Files.Put.Len() > 0 })
		b.end(old, fsm.CopyGone, "")
		b.offer(old + 1)
		b.ready(old + 1)
	}
}

func TestFilesRestoreAndItsUndo(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		b.during(b.serves(1, 0), "deploy "+b.dir, 0)
		good := []string{"data/.env", "KEY=old", "data/bot.db", "500 rows", "data/same", "s"}
		b.writes(good...)
		backup := filepath.Join(b.TempDir(), "good.backup")
		b.run("files restore "+backup, 1, "admin")
		b.as("ops")
		b.run("backup save "+backup, 0)
		b.run("files restore "+backup, 0, "as in .* already")
		wrecked := []string{"data/.env", "KEY=new", "data/bot.db", "none", "data/bot.db-wal", "w", "data/same", "s"}
		b.writes(wrecked...)
		time.Sleep(5 * time.Second) // on the virtual clock
		b.run("forget --user 1586140739522265089 --yes", 0)

		b.run("files restore", 2, "botnode backup list")
		b.run("restore saved-1", 2, "`botnode files restore`")
		b.run("files restore yesterday", 2, "no time such as 2h", "botnode backup list")
		b.run("files restore 1999-01-01 10:30 data", 1, "there is no backup")
		b.run("files restore saved-9", 1, `saved files "saved-9"`, "botnode backup list")
		b.run("files restore "+backup+" other", 1, "has no file of other", "files list --backup")
		b.run("files restore "+backup+" data/bot.db-wal", 2, "is a journal", "name the database")
		b.run("files restore "+backup, 2, `, \d+ s ago`, `data/bot.db +4 B +8 B\n`, `data/bot.db-wal +1 B +no file\n`,
			"data/.env gets its earlier secrets back", "`botnode forget` has been used since", "--yes")
		b.run("files restore --dry-run --json "+backup+" data/bot.db", 0, `"size_bytes_restored": null`)
		b.hasFiles(wrecked...)

		b.during(b.restartsForPut(1), "files restore --yes "+backup+" data/bot.db", 0,
			"run `botnode files restore saved-1`", "active again on joe")
		b.hasFiles("data/.env", "KEY=new", "data/bot.db", "500 rows", "data/same", "s")
		b.during(b.restartsForPut(2), "files restore --yes saved-1", 0, "`botnode files restore saved-2`")
		b.hasFiles(wrecked...)
		b.during(b.restartsForPut(3), "files restore --yes "+backup, 0, "`botnode files restore saved-3`")
		b.hasFiles(good...)

		time.Sleep(10 * time.Second)
		b.run("backup list", 0, `saved-3 .* data before .files restore.`, `saved-1 .* 5 B +data/bot.db before`)
		b.run("files get data/.env --backup saved-3 --out -", 0, "^KEY=new$")
		b.run("backup get saved-3", 2, "is no backup", "botnode files restore saved-3")
		b.run("backup inspect saved-3", 2, "is no backup")
		b.run("files restore --dry-run 5s", 0, "as in the version of .* already")
		b.lacksHistory = true
		b.run("files restore --dry-run 5s", 0, "can't read the history", "taking saved-3, the newest copy before",
			"saved-3 is from", "files get PATH --backup saved-3")
		b.run("files restore --dry-run "+time.Now().Format(time.DateTime), 0, "saved-3 is from")
		b.run("files restore --dry-run "+time.Now().Format(time.TimeOnly)+" data/.env", 0, "saved-3 is from")
		b.lacksHistory = false
		b.run("files restore --dry-run 2d", 1, "the history has no files from")
		b.run("files restore --dry-run 2d", 1, "the oldest is saved-3") // the others have only one file
		b.run("files restore --dry-run 2d data/bot.db", 1, "the oldest is saved-1")

		b.commit(&fsm.AgeSavedFiles{Bot: input.DefaultBot, Now: time.Now().UnixMilli() + fsm.SavedFilesMS, MayDrop: true})
		b.run("files restore --dry-run saved-3", 1, "kept for 7 days")
	})
}

func TestFilesRestoreKeepsWhatWasLeftOut(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		b.during(b.serves(1, 0), "deploy "+b.dir, 0)
		b.as("ops")
		b.during(b.restartsWith(1), "files remove data/stats.db --yes", 0)
		b.writes("data/a", "old")
		backup := filepath.Join(b.TempDir(), "backup")
		b.run("backup save "+backup, 0)
		b.during(b.restartsWith(2), "files add data/stats.db", 0)
		b.writes("data/a", "new", "data/stats.db", "rows")
		b.run("files restore --yes "+backup, 1, "data/stats.db was left out", "name a PATH beside it")
		b.during(b.restartsForPut(3), "files restore --yes "+backup+" data/a", 0)
		b.hasFiles("data/a", "old", "data/stats.db", "rows")
	})
}

func TestPutCanBeUndone(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		b.during(b.serves(1, 0), "deploy "+b.dir, 0)
		b.writes("data/a", "the bot's own", "data/b", "b")
		b.must(os.Chtimes(b.dir+"/bot.js", time.Time{}, time.Now().Add(-3*time.Hour)))
		put := "files put data/a --from " + b.dir + "/bot.js"
		b.run(put, 2, "the cluster's: 13 B, in use; yours: 6 B, changed 3h00m ago")
		b.during(b.restartsForPut(1), put+" --yes", 0, "replaced data/a; .*`botnode files restore saved-1`")
		b.writes("data/a", "bot.js", "data/b", "later")
		b.as("ops")
		b.run("backup list", 0, "data/a before .files put.")
		b.during(b.restartsForPut(2), "files restore saved-1 --yes", 0)
		b.hasFiles("data/a", "the bot's own", "data/b", "later")
	})
}

func TestPutCanBeUndoneBeforeTheFirstStart(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		writeInto(b.T, b.dir, "first=one", "second=two")
		b.run("files put new.json --from "+b.dir+"/first", 0)
		b.run("files put new.json --yes --from "+b.dir+"/second", 0, "`botnode files restore saved-1`")
		b.as("ops")
		b.run("files restore saved-1 --yes", 0)
		b.hasFiles("new.json", "one")
	})
}

func TestFilesRestoreNeedsTheNodesConsent(t *testing.T) {
	onWorkerBed(t, 0, func(w *workerBed) {
		b := withDeployToken(w)
		b.as("ops")
		setup := fsm.WorkerSetup{Node: b.lab.Node("joe").Self(), Supervisor: 1, Paths: []string{"data"}}
		b.commit(&fsm.SetUpWorker{Bot: input.DefaultBot, WorkerSetup: setup},
			&fsm.ChangePaths{Bot: input.DefaultBot, Old: setup.Paths, New: []string{"bot.js", "data"}})
		b.offer(1)
		b.ready(1)
		b.writes("bot.js", "old", "data/a", "old")
		backup := filepath.Join(b.TempDir(), "old.backup")
		b.run("backup save "+backup, 0)
		b.writes("bot.js", "new", "data/a", "new")
		b.run("files restore --yes "+backup, 1, `node joe doesn't accept "bot.js"`, "--accept-deploys")
		b.during(b.restartsForPut(1), "files restore --yes "+backup+" data", 0)
		b.hasFiles("bot.js", "new", "data/a", "old")

		b.commit(&fsm.ChangePaths{Bot: input.DefaultBot, Old: []string{"bot.js", "data"}, New: []string{"bot.js"}})
		b.end(2, fsm.CopyGone, "")
		b.run("files restore --yes "+backup+" data", 1, "data/a isn't replicated now", "botnode files add data/a")
	})
}
