package cli

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// statusBed also plays the keepers of the files and the releases.
type statusBed struct {
	*workerBed
	self fsm.NodeRef
}

func onStatusBed(t *testing.T, setup fsm.WorkerSetup, test func(statusBed)) {
	onWorkerBed(t, 0, func(b *workerBed) {
		setup.Node, setup.Supervisor = b.lab.Node("joe").Self(), 1
		b.commit(&fsm.SetUpWorker{Bot: input.DefaultBot, WorkerSetup: setup})
		b.offer(1)
		b.must(pause.For(b.ctx, 2*time.Second)) // virtual; the timeline's first look finds no news
		test(statusBed{b, setup.Node})
	})
}

func (b statusBed) base(to fsm.Target) (set fileset.Set, rev uint64) {
	b.lab.Node("joe").View(func(s *fsm.State) { set, rev = s.Bot(input.DefaultBot).Base(to) })
	return set, rev
}

func (b statusBed) write(w fsm.WriteFiles, path string) {
	b.Helper()
	base, rev := b.base(w.To)
	w.Bot, w.Rev = input.DefaultBot, rev
	file := &fileset.File{Path: path, Contents: fileset.Of(fmt.Append(nil, w.ID))}
	for write := range w.Commands(base, base.With(fileset.Changes{path: file})) {
		b.commit(write)
	}
}

func (b statusBed) upload(n uint64) {
	b.write(fsm.WriteFiles{To: fsm.ToRelease, ID: n, Release: fsm.ReleaseInfo{Commit: fmt.Sprint("abc", n)}}, "bot.js")
}

func (b statusBed) installed(n, seq uint64) {
	b.commit(&fsm.ReportInstall{
		Bot: input.DefaultBot, Node: b.self, Release: n, ID: n, Install: fsm.Install{State: fsm.InstallDone, Seq: seq},
	})
}

func (b statusBed) claim(unreplicated string) {
	_, rev := b.base(fsm.ToFiles)
	b.commit(&fsm.ClaimFiles{Bot: input.DefaultBot, Node: b.self, Rev: rev, Claim: 7, Unreplicated: unreplicated})
}

func (b statusBed) overview() api.Overview {
	o, err := b.lab.Node("joe").Overview(b.ctx)
	b.must(err)
	return o
}

func (b statusBed) wantProblems(want ...string) {
	b.Helper()
	var got []string
	for _, p := range b.overview().Status.Problems {
		got = append(got, p.Code)
	}
	got = slices.DeleteFunc(got, func(code string) bool { return code == "few_voters" || code == "insecure" })
	if !slices.Equal(got, want) {
		b.Errorf("problems %q, want %q", got, want)
	}
}

// happened waits until the worker's happenings end with these.
func (b statusBed) happened(want string) {
	b.Helper()
	wait.For(b.T, want, func() error {
		var got []string
		for _, h := range slices.Backward(b.overview().Timeline) {
			if h.Bot != "" && len(h.Shards) == 0 {
				got = append(got, strings.Join(strings.Fields(fmt.Sprintln(h.Kind, h.Commit, h.Code, h.Error)), " "))
			}
		}
		return wait.That(strings.HasSuffix(strings.Join(got, "; "), want), "the timeline has %q", got)
	})
}

func TestStatusFollowsReleases(t *testing.T) {
	onStatusBed(t, fsm.WorkerSetup{AcceptsDeploys: true, NeedsRelease: true}, func(b statusBed) {
		b.run("status --check", 0, "^bot \\S+ is waiting", "waiting for its first deploy\n.*botnode deploy")
		b.run("worker status", 0, "can start on: -\n  not on joe: .*nothing is deployed")
		b.run("wait --for worker --timeout 1s", 1, "waiting for its first `botnode deploy`")
		b.run("worker restart --timeout 10s", 1, "no node can start the worker .*nothing is deployed")

		b.upload(1)
		b.run("status --check", 0, `starts when release 1 \(commit abc1\) is installed`)
		b.run("worker restart --timeout 10s", 3)
		b.installed(1, 1)
		b.ready(1)
		b.run("worker status", 0, `release 1 \(commit abc1\): live`, `\n1 +active +joe +joe +1 +abc1\n`)
		b.happened("deployed abc1")

		b.offer(2)
		b.upload(2)
		b.installed(2, 1)
		b.commit(&fsm.UpdateCopy{ConsumerRef: theWorker, ID: 2, State: fsm.CopyGone, Why: "hi\x1b", Failed: true})
		b.wantProblems("worker_rolled_back")
		b.run("status --check", 0, `release 2 .* didn't get ready, and was rolled back to release 1 .*: joe: hi\\`)
		b.happened("deployed abc1; deploy_failed abc2 start_failed joe: hi\x1b")
		b.run("forget --user 1586140739522265089 --yes", 0)
		b.happened("deploy_failed abc2 start_failed")
		if why := b.overview().Status.Bots[0].Worker.RolledBack.Why; strings.Contains(why, "joe: hi") {
			b.Errorf("the program's output is kept: %q", why)
		}

		b.offer(3)
		b.upload(3)
		b.installed(3, 1)
		b.ready(3)
		b.wantProblems()
		b.happened("start_failed; deployed abc3")

		b.end(1, fsm.CopyGone, "")
		b.offer(4)
		b.commit(&fsm.Rollback{Bot: input.DefaultBot, Rev: 3, Release: 1})
		b.installed(1, 2)
		b.ready(4)
		b.wantProblems()
		b.happened("deployed abc3; rolled_back abc1")
	})
}

func TestStatusFollowsFiles(t *testing.T) {
	onStatusBed(t, fsm.WorkerSetup{Paths: []string{"data"}}, func(b statusBed) {
		cut := func(id uint64) { b.write(fsm.WriteFiles{ID: id, Claim: 7, Paths: []string{"data"}}, "data/db") }
		b.claim("")
		cut(1)
		b.ready(1)
		b.run("status --check", 0, `files: 1 B in 1 file, replicated \(data\)`)
		b.run("forget --user 1586140739522265089 --yes", 0, `the bot's own files \(1 file\)`)

		b.claim("too large")
		b.run("status --check", 1, "files: NOT REPLICATED, only on joe", "no other node starts", "files accept-loss")
		b.happened("unreplicated too large")
		backup := filepath.Join(b.TempDir(), "backup")
		b.run("backup save "+backup, 0)
		_, out, _ := runOn(b.T, b.host, "", "backup", "inspect", backup)
		if !strings.Contains(out, "1 file (1 B) and 0 releases") || !strings.Contains(out, "writes are missing") {
			b.Error(out)
		}
		cut(2)
		b.wantProblems()
		b.happened("too large; replicated")

		b.commit(&fsm.Offer{ConsumerRef: theWorker, Copy: fsm.Copy{ID: 2, Node: b.self, Supervisor: 2, Where: "far"}})
		b.wantProblems("worker_cannot_take_over")
		b.claim("again")
		b.happened("replicated; unreplicated again")
		b.end(1, fsm.CopyGone, "")
		_, rev := b.base(fsm.ToFiles)
		b.commit(&fsm.ResetFiles{Bot: input.DefaultBot, Rev: rev})
		b.happened("again; replicated loss_accepted")
		b.wantProblems("worker_down")
		b.run("status", 0, `can't start on far \(.botnode run. can.t replicate files\)\n.*files remove`)
		b.run("wait --for worker --timeout 1s", 1, "far: .botnode run. can.t replicate files")
	})
}
