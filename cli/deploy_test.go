package cli

import (
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/deploy"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/start"
	"github.com/botnode/botnode/fsm"
)

// deployBed is a workerBed with a bot's folder and tokens.
type deployBed struct {
	*workerBed
	*deployHost
	dir string
	seq uint64
}

// deployHost sends a token, and loses the first answer to each upload.
type deployHost struct {
	start.Host
	tokenFile string
	uploads   map[string]bool
	// lacksHistory makes the node look like one that has no route for the history of files.
	lacksHistory bool
}

func (h *deployHost) RoundTrip(r *http.Request) (*http.Response, error) {
	token, _ := os.ReadFile(h.tokenFile)
	r.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	if h.lacksHistory {
		r.URL.Path = strings.Replace(r.URL.Path, "/files/history", "/unknown", 1)
	}
	res, err := h.Host.RoundTrip(r)
	if id := r.URL.Query().Get("id"); id != "" && err == nil && !h.uploads[id] {
		h.uploads[id] = true
		return nil, errors.Join(io.ErrUnexpectedEOF, res.Body.Close())
	}
	return res, err
}

// withDeployToken creates the tokens, and leaves the one with the deploy right in use.
func withDeployToken(w *workerBed) *deployBed {
	b := &deployBed{workerBed: w, dir: w.TempDir(), deployHost: &deployHost{Host: w.host, uploads: map[string]bool{}}}
	b.host = b.deployHost
	b.run("deploy "+b.dir, 1, "create ops --right admin", "create deployer --right deploy")
	b.run("admin-token create ops --right admin --out "+b.dir+"/ops", 0)
	b.run("deploy "+b.dir, 1, "missing or invalid", "--right deploy")
	b.as("ops")
	b.run("deploy "+b.dir, 1, "which admin doesn't include", "--right deploy")
	b.run("admin-token create ci --right deploy --out "+b.dir+"/ci", 0)
	b.as("ci")
	b.run("deploy "+b.dir, 1, "no node accepts deploys")
	return b
}

func (b *deployBed) acceptDeploys(setup fsm.WorkerSetup) {
	setup.Node = b.lab.Node("joe").Self()
	setup.Supervisor = 1
	setup.AcceptsDeploys = true
	b.commit(&fsm.SetUpWorker{Bot: input.DefaultBot, WorkerSetup: setup})
}

func onDeployBed(t *testing.T, test func(*deployBed)) {
	onWorkerBed(t, 0, func(w *workerBed) {
		b := withDeployToken(w)
		b.acceptDeploys(fsm.WorkerSetup{NeedsRelease: true, Paths: []string{"data"}})
		b.offer(1)
		for _, name := range []string{"bot.js", "a.db", "a.db-wal", ".env"} {
			b.must(os.WriteFile(filepath.Join(b.dir, name), []byte(name), 0o600))
		}
		test(b)
	})
}

func (b *deployBed) as(token string) { b.tokenFile = filepath.Join(b.dir, token) }

func (b *deployBed) await(ok func(*fsm.Bot) bool) {
	b.must(b.lab.Node("joe").Await(b.ctx, func(s *fsm.State) bool { return ok(s.Bot(input.DefaultBot)) }))
}

// install reports on the next release.
func (b *deployBed) install(state fsm.InstallState) (r fsm.Release) {
	b.await(func(bot *fsm.Bot) (ok bool) {
		r, ok = bot.Releases.Get(bot.Releases.Next)
		return ok
	})
	b.seq++
	output := "ran <" + r.Build + ">\x1b\n"
	b.commit(&fsm.ReportInstall{
		Bot: input.DefaultBot, Node: b.lab.Node("joe").Self(), Release: r.Number, ID: r.ID,
		Install: fsm.Install{State: state, Why: "because", Seq: b.seq, Output: output, Printed: uint64(len(output))},
	})
	return r
}

// serves has the next release installed, and run by a copy in place of an old one.
func (b *deployBed) serves(id, old uint64) func() {
	return func() {
		b.install(fsm.InstallDone)
		b.offer(id)
		b.ready(id)
		if old != 0 {
			b.end(old, fsm.CopyGone, "")
		}
	}
}

func TestDeployAndRollback(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		deploy := "deploy " + b.dir
		b.during(func() { b.install(fsm.InstallFailed) }, deploy+" --build make", 4, "sending 3 of 3 files",
			"may need .env, which a release leaves out: --secrets", "left out ops", `joe \| ran <make>\\x1b\n`,
			"release 1 failed to install: joe: because\nthe bot doesn't run")
		b.during(b.serves(1, 0), deploy, 0, "sending 0 of 3", "remembered from release 1", "<make>", "release 2 serves on joe")
		b.run("rollback", 1, "no older release")
		b.during(func() { b.install(fsm.InstallRefused) }, deploy+" --build=", 1, "<>", "3 was refused", "2 serves")
		b.during(func() {
			b.install(fsm.InstallDone)
			b.offer(2)
			b.awaitStart(2)
			b.commit(&fsm.UpdateCopy{ConsumerRef: theWorker, ID: 2, State: fsm.CopyGone, Why: "exit 1", Failed: true})
		}, deploy+" --json", 5, `^\{\n  "number": 4`, `"state": "start_failed"`, "get ready: joe: exit 1\nrelease 2 serves")
		b.during(b.serves(3, 1), deploy+" --watch 1s", 0, "release 5 serves", "watching")
		b.during(b.serves(4, 3), "rollback", 0, "release 2 serves")
		b.run(deploy+" --timeout 1s", 3, "the cluster goes on")
		b.run("rollback", 0, "release 2 serves")
		b.during(func() {
			b.serves(5, 4)()
			for id := uint64(5); id < 5+fsm.TrialCrashes; id++ {
				b.end(id, fsm.CopyGone, "exit 2")
				b.offer(id + 1)
				b.ready(id + 1)
			}
		}, deploy+" --watch 1m", 6, "7 kept crashing: joe: exit 2\nrelease 2 serves")
		b.run("releases", 0, `6 +cancelled`, `2 +live .* ci +3 `)
		b.during(b.serves(20, 5+fsm.TrialCrashes), deploy, 0, "release 8 serves")
		b.during(b.serves(21, 20), "rollback", 0, "release 2 serves") // not 5, which was rolled back
		b.during(func() {
			b.install(fsm.InstallDone)
			wait := b.awaitQuietWait()
			b.commit(&fsm.ReportUse{
				ConsumerRef: theWorker, ID: wait.Copy, Version: wait.Version, For: "a game",
				Until: time.Now().UnixMilli() + int64(wait.Limit),
			})
			time.Sleep(time.Second) // on the virtual clock, for the command's next look
			b.run("rollback", 0, "release 2 serves")
		}, deploy+" --wait 5m", 1, "waiting for a quiet moment, at most 5m0s: a game", "release 9 was cancelled")
		b.run("rollback 99", 1, "no such release")
		b.run("rollback 0", 1, "no node has a program")
		b.run("rollback last", 2)
	})
}

func TestRollbackEndsTheMigrationOfAFirstDeploy(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		b.during(func() {
			b.install(fsm.InstallDone)
			b.run("rollback", 0, "the deploy is cancelled")
		}, "deploy "+b.dir+" --migrate hang", 1, "release 1 was cancelled", "the bot doesn't run")
	})
}

func TestFilesCommands(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		from, out := " --from "+b.dir+"/a.db", b.TempDir()
		b.run("files put data/\xff.db"+from, 0, "has taken")
		b.run("files put ../bot.db"+from, 2)
		b.run("files list", 0, `data/\\xff.db-wal +file +8 B`, "2 files, 12 B; paths: data")
		b.during(b.serves(1, 0), "deploy "+b.dir, 0)
		waits := func(bot *fsm.Bot) bool { return bot.Files.Put.Len() > 0 }
		b.during(func() {
			b.await(waits)
			b.end(1, fsm.CopyGone, "")
			b.offer(2)
			b.ready(2)
		}, "files put data/b.db"+from, 0, "active again on joe")
		b.during(func() {
			b.await(waits)
			b.commit(&fsm.ClaimFiles{Bot: input.DefaultBot, Node: b.lab.Node("joe").Self(), Rev: 2, Claim: 1, Unreplicated: "big"})
			b.end(2, fsm.CopyGone, "")
		}, "files put data/c.db"+from, 1, "weren't taken: big")

		get := "files get data/\xff.db --out " + out + "/x"
		b.run(get, 1, "admin right")
		b.as("ops")
		b.run(get, 0, "x and .*x-wal", "joe has newer files")
		b.run(get, 1, "already exists")
		b.run("backup save "+out+"/backup", 0)
		b.run("files accept-loss", 2, "--yes")
		b.run("files accept-loss --yes", 0)
		b.run("files accept-loss", 1, "no loss")
		b.run("files forget", 2, "--yes")
		b.run("files forget --yes", 0)
		b.run(get+" --force", 1, "not found")
		b.run("files list --bot other --backup "+out+"/backup", 2, "bots: default")
		b.run("files get data --out "+out+"/all --backup "+out+"/backup", 0, "4 files")
		if got, err := os.ReadFile(out + "/all/b.db-wal"); string(got) != "a.db-wal" {
			t.Errorf("%q, %v", got, err)
		}
	})
}

func TestFilesAreNotReplacedInSilence(t *testing.T) {
	onDeployBed(t, func(b *deployBed) {
		b.must(os.MkdirAll(b.dir+"/data/empty", 0o700))
		b.run("files put data --from "+b.dir+"/data", 0, "0 files")
		fail := func() { b.install(fsm.InstallFailed) }
		b.during(fail, "deploy "+b.dir, 4, "doesn't have it yet; `botnode files put data`")
		put := "files put data/a --from " + b.dir
		b.run(put+"/a.db", 0)
		b.run(put+"/a.db", 0)
		b.as("ops")
		b.run(put+"/bot.js", 1, "--right deploy") // refused before any sum is compared
		b.run("files get data/a --out -", 1, "not a single file")
		b.as("ci")
		b.must(os.Rename(b.dir+"/a.db-wal", b.dir+"/new.js"))
		b.run(put+"/a.db", 2, "another version of data/a-wal", "--yes")
		b.run(put+"/bot.js --yes", 0, "replaced data/a, data/a-wal; to undo this")
		b.during(b.serves(1, 0), "deploy "+b.dir, 0, "new in this release: new.js\n", "the nodes have it")
		b.commit(&fsm.ClaimFiles{Bot: input.DefaultBot, Node: b.lab.Node("joe").Self(), Rev: 4, Claim: 1})
		b.as("ops")
		b.run("files get data/a --out -", 0, `^bot.js\s*$`)
		b.run("files get data --out -", 1, "not a single file")
		b.run("files get data --out "+b.dir+"/copy", 0, "1 file,")
		b.run("worker status", 0, "in 1 file,")
		b.as("ci")
		b.during(func() {
			b.await(func(bot *fsm.Bot) bool { return bot.Files.Put.Len() > 0 })
			b.end(1, fsm.CopyGone, "")
		}, put+"/a.db --yes --timeout 5s", 3, "`botnode files restore saved-2`")
	})
}

func TestAnAuthorsDeployCommandStays(t *testing.T) {
	own := &cobra.Command{Use: "deploy"}
	root := newApp(Options{Extra: []*cobra.Command{own}}).root
	if found, _, _ := root.Find([]string{"deploy"}); found != own {
		t.Errorf("deploy is %q", found.Short)
	}
}

func TestInstallLog(t *testing.T) {
	var out strings.Builder
	log := deploy.InstallLog{Printer: newApp(Options{Stdout: &out}).Printer, Shown: map[string]api.NodeInstall{}}
	for _, in := range []api.NodeInstall{
		{State: "waiting"},
		{State: "running", Why: "npm ci", Output: "a\n", Printed: 2},
		{State: "running", Why: "npm ci", Output: "a\nb\n", Printed: 4},
		{State: "running", Why: "npm ci", Output: "d\n", Printed: 8},
		{State: "done", Output: "A\n", Printed: 2},
	} {
		in.Node = "j"
		log.Show([]api.NodeInstall{in})
	}
	log.Show(nil)
	if !strings.HasPrefix(out.String(), "j: npm ci\nj | a\nj | b\nj | (2 B left out)\nj | d\nj | A\nj: done\nj: down") {
		t.Error(out.String())
	}
}
