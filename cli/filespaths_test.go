package cli

import (
	"os"
	"testing"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// restartsWith ends a copy for a change of the paths. The next copy then commits files, each with its path as content.
func (b *deployBed) restartsWith(old uint64, files ...string) func() {
	return func() {
		b.await(func(bot *fsm.Bot) bool { return bot.Files.PathsWait() })
		b.end(old, fsm.CopyGone, "")
		b.offer(old + 1)
		var f fsm.Files
		b.await(func(bot *fsm.Bot) bool {
			f = bot.Files
			return true
		})
		b.commit(&fsm.ClaimFiles{Bot: input.DefaultBot, Node: b.lab.Node("joe").Self(), Rev: f.Rev, Claim: 1})
		changes := fileset.Changes{}
		for _, path := range files {
			changes[path] = &fileset.File{Path: path, Contents: fileset.Of([]byte(path))}
		}
		cut := fsm.WriteFiles{Bot: input.DefaultBot, Rev: f.Rev + 1, ID: old, Claim: 1, Paths: f.InForce}
		for write := range cut.Commands(f.Set, f.Set.With(changes)) {
			b.commit(write)
		}
		b.ready(old + 1)
	}
}

func TestFilesAddAndRemove(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		b.commit(&fsm.ReportFileLimits{
			Bot: input.DefaultBot, Node: b.lab.Node("joe").Self(), FileLimits: fsm.FileLimits{Private: []string{"var/node"}},
		})
		b.run("files put var/node/x --from "+b.dir+"/a.db", 1, "on joe: var/node/x overlaps var/node")
		b.run("files put a.db --from "+b.dir+"/a.db", 0, "a.db is replicated from now on")
		b.run("files add early.json", 1, "admin right")
		b.as("ops")
		b.run("files add early.json", 0, "from the worker's next start on")
		b.as("ci")
		b.must(os.Remove(b.dir + "/a.db-wal"))
		b.during(b.serves(1, 0), "deploy "+b.dir, 0)

		b.as("ops")
		b.run("files add", 2, "at least one PATH")
		b.run("files add ../x", 2, "not a path inside")
		b.run("files add var", 1, "var overlaps var/node")
		joe := b.lab.Node("joe").Self()
		b.commit(&fsm.ReportDisk{Bot: input.DefaultBot, Node: joe, IsFull: true},
			&fsm.ReportFolder{Bot: input.DefaultBot, Node: joe, Folder: fsm.Folder{StateFiles: []string{"saves"}}})
		b.run("files add saves", 1, "its disk is full", "make room")
		b.commit(&fsm.ReportDisk{Bot: input.DefaultBot, Node: joe})
		b.run("files add saves/*.json", 2, "is a pattern", "`botnode files add saves`")
		b.during(b.restartsWith(1, "saves/a"), "files add ./saves/ typo.json", 0, "active again on joe",
			`saves is replicated \(1 file, 7 B\)`, "typo.json is replicated, but node joe has no file there")
		b.run("files add saves/a --json", 0, `"paths": \[\s+"a.db",\s+"data",\s+"early.json",\s+"saves",`)

		b.run("files remove data", 2, "--yes")
		b.run("files remove other --yes", 1, "not found")
		b.run("files remove a.db-wal --yes", 1, "a part of its database")
		b.run("files remove saves/*.log --yes", 2, "is a pattern")
		b.during(b.restartsWith(2), "files remove saves/a saves/typo --yes", 0, "saves/typo is left out, but")
		b.run("files add saves", 0)
		b.run("files list", 0, "2 files.*left out: saves/a, saves/typo")
		b.run("files add saves/typo/x", 1, `all of "saves/typo" is left out`)
		b.during(b.restartsWith(3, "saves/a"), "files add saves/a", 0, `saves/a is replicated \(1 file`)
		b.during(b.restartsWith(4), "files remove data saves --yes", 0, "take --files data out of the flags of node joe")
		b.run("files list", 0, "2 files, 12 B; paths: a.db, early.json, typo.json")
	})
}

func TestFilesAddKeepsWhatRunsTheBot(t *testing.T) {
	for want, cp := range map[string]fsm.Copy{
		"botnode run":   {Supervisor: 2},
		"standby=false": {Supervisor: 1, WantsStandby: true},
	} {
		onWorkerBed(t, 0, func(b *workerBed) {
			cp.ID = 1
			cp.Node = b.lab.Node("joe").Self()
			b.commit(&fsm.SetUpWorker{Bot: input.DefaultBot, WorkerSetup: fsm.WorkerSetup{Node: cp.Node, Supervisor: 1}})
			b.commit(&fsm.Offer{ConsumerRef: theWorker, Copy: cp})
			b.run("files add data", 1, want)
		})
	}
}
