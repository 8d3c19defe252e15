package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

var (
	deploysWithFiles = WorkerSetup{Paths: dataPaths, AcceptsDeploys: true, NeedsRelease: true}
	halfMigrated     = filesOf("data/a.db", "half")
)

// execBench has copy 1 run release 1 at joe, with firstFiles. joe offers 3, and mike offers 2.
func execBench(t *testing.T) *bench {
	b := workerBench(t, "")
	b.must(setUp(joe, deploysWithFiles), setUp(mike, deploysWithFiles), offer(1, joe), offer(2, mike))
	b.deploy()
	b.install(1, InstallDone, joe, mike)
	b.must(b.claim(joe, 11, ""), identify(1), raise(1, CopyReady), offer(3, joe))
	b.must(b.writes(ToFiles, firstFiles)...)
	return b
}

func (b *bench) deployWithMigration() Command {
	cmd := b.writes(ToRelease, filesOf("bot.js", fmt.Sprint(b.next)))[0].(*WriteFiles)
	cmd.Migrate = "migrate"
	cmd.Wait = WaitLimit(b.next % 2)
	return cmd
}

func (b *bench) migration() ExecRef {
	e, _ := b.bot().LoneExec()
	return ExecRef{testBot, e.ID, e.Node}
}

// givenMigrationBench has given the migration of release 2 to joe, which hasn't begun it.
func givenMigrationBench(t *testing.T) *bench {
	b := execBench(t)
	deploy := b.deployWithMigration().(*WriteFiles)
	deploy.Wait = NoWait
	b.must(deploy)
	b.install(2, InstallDone, joe, mike)
	b.wantStarted("1 draining")
	b.must(raise(1, CopyGone))
	b.wantStarted("")
	return b
}

// migrationBench has the migration of release 2 in the middle of its work at joe.
func migrationBench(t *testing.T) *bench {
	b := givenMigrationBench(t)
	b.must(b.claim(joe, 11, ""), &BeginMigration{b.migration()})
	b.must(b.writes(ToFiles, halfMigrated)...)
	b.wantReleases("replaced starting")
	return b
}

func TestHowAMigrationEnds(t *testing.T) {
	for name, c := range map[string]struct {
		end      func(*bench)
		releases string
		started  string
	}{
		"success": {func(b *bench) { b.must(&EndExec{b.migration(), ""}) }, "replaced starting", "3 starting"},
		"failure": {func(b *bench) { b.must(&EndExec{b.migration(), "no"}) }, "live migration_failed", "3 starting"},
		"death":   {func(b *bench) { b.must(&Down{joe}) }, "live migration_failed", "2 starting"},
		"restore": {func(b *bench) { b.must(&Renew{Generation: 9}) }, "live migration_failed", ""},
		"recovery": {func(b *bench) {
			b.Renew(Renewal{Generation: 9, Members: []string{"joe"}, Alone: true})
		}, "live migration_failed", ""},
		"backup without events": {func(b *bench) { b.StripEvents("held") }, "live migration_failed", ""},
		"a rollback, and then a success": {func(b *bench) {
			b.must(&Rollback{testBot, b.bot().Releases.Rev, 1})
			b.wantStarted("")
			b.must(&EndExec{b.migration(), ""})
		}, "live cancelled", "3 starting"},
	} {
		t.Run(name, func(t *testing.T) {
			b := migrationBench(t)
			ref := b.migration()
			lateCut := b.writes(ToFiles, filesOf("data/a.db", "late"))[0]
			c.end(b)
			b.wantReleases(c.releases)
			b.wantStarted(c.started)
			b.wantCode(Old, &BeginMigration{ref})
			b.wantCode(Old, &EndExec{ref, "a repeat"})
			if name == "success" {
				b.wantFiles(halfMigrated)
				return
			}
			b.wantCode(Fenced, lateCut)
			b.wantFiles(firstFiles)
			if res := b.do(&Rollback{testBot, b.bot().Releases.Rev, 2})[0]; !strings.Contains(res.Msg, "migration") {
				t.Errorf("a rollback to the unmigrated release: %+v", res)
			}
		})
	}
}

func TestFailedDeployGoesBackToTheMigratedRelease(t *testing.T) {
	b := migrationBench(t)
	b.must(&EndExec{b.migration(), ""})
	b.deploy()
	b.install(3, InstallFailed, joe)
	b.wantReleases("replaced starting install_failed")
}

func TestExecKeepsTheFilesAtItsNode(t *testing.T) {
	b := execBench(t)
	ref := ExecRef{testBot, 7, joe}
	b.wantCode(Conflict, &StartExec{ExecRef{testBot, 7, mike}, false})
	b.must(&StartExec{ref, false}, crash(1, false), crash(3, true))
	b.throughSnapshot()
	b.wantStarted("") // although mike has an offer
	b.must(offer(4, joe))
	b.wantStarted("4 starting")

	b.must(b.writes(ToPut, filesOf("data/b", "put"))...)
	b.must(raise(4, CopyGone))
	b.wantFiles(firstFiles)
	if why := b.state.WhyExecEnds(b.bot(), b.bot().Execs()[0]); why == "" {
		t.Error("the exec holds the put up")
	}
	b.must(&EndExec{ref, ""})
	b.wantStarted("2 starting")
}

func TestExecAloneStopsTheWorker(t *testing.T) {
	b := execBench(t)
	ref := ExecRef{testBot, 7, joe}
	b.must(&StartExec{ref, true})
	b.wantStarted("1 draining")
	e, _ := b.bot().LoneExec()
	waited := b.bot().ExecWaits(e)
	b.must(raise(1, CopyGone))
	b.wantStarted("")
	if !waited || b.bot().ExecWaits(e) {
		t.Error("the exec doesn't wait exactly until the copy is gone")
	}
	b.must(&Down{joe})
	b.wantStarted("2 starting")
}

func TestExecOfAStoppedWorkerAvoidsASilentNode(t *testing.T) {
	b := execBench(t)
	b.must(stopWorker(0), raise(1, CopyGone))
	for _, want := range []NodeRef{joe, mike} {
		if got, res := b.bot().ExecNode(ExecBeside); got != want {
			t.Fatalf("%v, %+v, want %v", got, res, want)
		}
		b.do(raise(3, CopyGone)) // the leader removes the offers of a silent node
	}
}

func TestDrainEndsNoExecOfAStoppedWorker(t *testing.T) {
	b := execBench(t)
	b.must(stopWorker(0), raise(1, CopyGone), &Drain{joe.ID, true}, &StartExec{ExecRef{testBot, 7, joe}, false})
	why := func() string { return b.state.WhyExecEnds(b.bot(), b.bot().Execs()[0]) }
	if why() != "" {
		t.Errorf("the exec ends as soon as it starts: %s", why())
	}
	b.must(resumeWorker(1))
	if why() == "" {
		t.Error("the exec keeps the resumed worker from starting elsewhere")
	}
}

func TestMigrationOfAStoppedWorker(t *testing.T) {
	for _, c := range []struct{ failure, releases string }{{"", "replaced starting"}, {"no", "live migration_failed"}} {
		b := execBench(t)
		b.must(stopWorker(0), raise(1, CopyGone), b.deployWithMigration())
		b.install(2, InstallDone, joe, mike)
		ref := b.migration()
		b.must(b.claim(joe, 11, ""), &BeginMigration{ref}, resumeWorker(1))
		b.must(&ChangeEnv{Bot: testBot, Set: []EnvVariable{{Name: "A"}}, Restart: true, Wait: DefaultWait})
		b.wantStarted("")
		b.throughSnapshot()
		b.must(stopWorker(2), &EndExec{ref, c.failure})
		b.wantStarted("")
		b.wantReleases(c.releases)
		b.must(resumeWorker(3))
		b.wantStarted("3 starting")
	}
}

func TestRollbackEndsTheMigrationOfAFirstDeploy(t *testing.T) {
	b := workerBench(t, "")
	b.must(setUp(joe, deploysWithFiles), offer(1, joe), b.deployWithMigration())
	b.install(1, InstallDone, joe)
	b.must(&BeginMigration{b.migration()}, &Rollback{testBot, b.bot().Releases.Rev, 0})
	if b.state.WhyExecEnds(b.bot(), b.bot().Execs()[0]) == "" {
		t.Error("the migration goes on")
	}
	b.must(&EndExec{b.migration(), "ended"})
	b.deploy()
	b.wantReleases("cancelled installing")

	b = migrationBench(t)
	if res := b.do(&Rollback{testBot, b.bot().Releases.Rev, 0})[0]; res.Code == OK {
		t.Error("a later deploy's migration lets the worker go back to code that no node has")
	}
}

func TestMigrationThatHasNotBegunLeavesItsNode(t *testing.T) {
	for name, cause := range map[string]Command{
		"the node stops":      &Leave{ConsumerRef: theWorker, Node: joe, Supervisor: uint64(joe.ID[0])},
		"the node is drained": &Drain{joe.ID, true},
		"the node is silent":  raise(3, CopyGone),
	} {
		t.Run(name, func(t *testing.T) {
			b := givenMigrationBench(t)
			atJoe := b.migration()
			b.must(cause)
			b.wantCode(Old, &BeginMigration{atJoe})
			b.wantCode(Old, &EndExec{atJoe, "its node is stopping"})
			if atJoe.Node != joe || b.migration().Node != mike {
				t.Fatalf("the migration has gone from %v to %v", atJoe.Node, b.migration().Node)
			}
			b.must(&BeginMigration{b.migration()}, &EndExec{b.migration(), ""})
			b.wantReleases("replaced starting")
			b.wantStarted("2 starting")

			hasBegun := migrationBench(t)
			underOldRules := givenMigrationBench(t)
			underOldRules.state.Rules = 9
			for _, b := range []*bench{hasBegun, underOldRules} {
				b.must(cause)
				if b.migration().Node != joe {
					t.Errorf("under rules %d, the migration is at %v", b.state.Rules, b.migration().Node)
				}
			}
		})
	}
}

func TestExecInAReleaseThatWasRolledBack(t *testing.T) {
	b := migrationBench(t)
	b.must(&EndExec{b.migration(), ""}, crash(3, true), offer(4, joe))
	b.wantReleases("live start_failed")
	b.must(crash(2, true))
	b.wantStarted("4 starting")
	ref := ExecRef{testBot, 7, joe}
	b.wantCode(Refused, &ExecInRelease{ref, 3})
	b.wantCode(Refused, &ExecInRelease{ref, 0}) // no node has a program of its own
	b.wantCode(Conflict, &ExecInRelease{ExecRef{testBot, 7, mike}, 2})
	b.must(&ExecInRelease{ref, 2}, raise(4, CopyGone), offer(5, joe))
	b.throughSnapshot()
	b.wantStarted("")
	e, _ := b.bot().LoneExec()
	if e.Release != 2 || !b.bot().ExecWaits(e) {
		t.Fatalf("%+v doesn't wait for its node to report release 2 again", e)
	}
	b.install(2, InstallFailed, joe)
	if why := b.state.WhyExecEnds(b.bot(), e); !strings.Contains(why, "failed to install release 2") {
		t.Errorf("the exec ends with %q", why)
	}
	b.install(2, InstallDone, joe)
	b.must(&ExecInRelease{ref, 2}) // a repeat
	if b.bot().ExecWaits(e) || b.state.WhyExecEnds(b.bot(), e) != "" {
		t.Error("the exec can't start")
	}
	b.must(&EndExec{ref, ""})
	b.wantReleases("live start_failed")
	b.wantStarted("5 starting")
}

func TestExecInAFirstReleaseThatHasFailed(t *testing.T) {
	b := workerBench(t, "")
	b.must(setUp(joe, deploysWithFiles), offer(1, joe))
	b.deploy()
	b.install(1, InstallDone, joe)
	b.must(crash(1, true))
	b.wantReleases("start_failed")
	b.must(&ExecInRelease{ExecRef{testBot, 7, joe}, 1})
}

func TestExecNeedsAcceptDeploys(t *testing.T) {
	b := filesBench(t)
	if res := b.do(&StartExec{ExecRef{testBot, 7, joe}, false})[0]; !strings.Contains(res.Msg, "--accept-deploys") {
		t.Errorf("%+v", res)
	}
}

// migrationModel proposes what nodes and operators may propose, in any order, and knows what the files have to be.
type migrationModel struct {
	*bench
	rand  *rand.Rand
	nodes []NodeRef
	// kept is the contents of the file outside of a migration, and written those with a running migration's writes.
	kept, written string
	running       ExecRef // the migration whose command has started; zero if there is none
	ran           []uint64
	late          []Command // proposals that may arrive once more
}

// A migration runs at most once, and beside nothing else. Its writes stay only if it succeeds, and no other is lost.
func TestMigrationsInAnyOrder(t *testing.T) {
	ran := 0
	for seed := range uint64(30) {
		m := migrationModel{bench: execBench(t), rand: rand.New(rand.NewPCG(seed, 0)), nodes: []NodeRef{joe, mike}}
		m.must(m.writes(ToFiles, filesOf("data/a", ""))...)
		for range 150 {
			m.step()
			m.check(seed)
		}
		ran += len(m.ran)
	}
	if ran < 15 {
		t.Errorf("only %d migrations have run", ran)
	}
}

func (m *migrationModel) step() {
	i := m.rand.IntN(len(m.nodes))
	node := m.nodes[i]
	rs := &m.bot().Releases
	switch n := m.rand.IntN(40); {
	case n < 2:
		m.do(m.deployWithMigration())
	case n == 2:
		m.do(&Rollback{testBot, rs.Rev, uint64(m.rand.IntN(4))})
	case n == 3:
		m.nodes[i].Inc++
		m.do(&Down{node}, &Up{Node: m.nodes[i]}, setUp(m.nodes[i], deploysWithFiles))
	case n == 4:
		m.propose(&StartExec{ExecRef{testBot, m.next, node}, m.rand.IntN(2) == 0})
	case n == 5:
		m.throughSnapshot()
	case n == 6:
		m.propose(&ExecInRelease{ExecRef{testBot, m.next, node}, uint64(m.rand.IntN(4))})
	case n < 9 && len(m.late) > 0:
		m.do(m.late[m.rand.IntN(len(m.late))])
	case n < 20:
		m.do(offer(m.next, node))
		lone, _ := m.bot().LoneExec()
		for _, number := range []uint64{rs.Current, rs.Next, lone.Release} {
			r, _ := rs.Get(number)
			m.do(&ReportInstall{testBot, node, number, r.ID, Install{State: InstallDone, Seq: m.next}})
		}
	case n < 30:
		m.advanceCopy(node)
	default:
		m.advanceExec()
	}
}

func (m *migrationModel) propose(cmd Command) bool {
	m.late = append(m.late, cmd)
	return m.do(cmd)[0].Code == OK
}

// write appends to the file at a node, and reports whether the state has taken that.
func (m *migrationModel) write(node NodeRef, text string) bool {
	return m.propose(m.claim(node, m.next, "")) && m.propose(m.writes(ToFiles, filesOf("data/a", text))[0])
}

func (m *migrationModel) advanceCopy(node NodeRef) {
	worker := m.worker()
	cp := worker.find(func(cp *Copy) bool { return cp.Node == node && hasBeenStarted(cp) })
	switch {
	case cp == nil:
		return
	case m.rand.IntN(8) == 0:
		m.do(crash(cp.ID, true))
	case cp.State == CopyStarting:
		m.do(identify(cp.ID), raise(cp.ID, CopyReady))
	case m.write(node, m.kept+"c"):
		m.kept += "c"
		m.do(&ReportUse{ConsumerRef: theWorker, ID: cp.ID, Version: worker.Version})
		if cp.State != CopyActive {
			m.do(raise(cp.ID, CopyGone))
		}
	}
}

func (m *migrationModel) advanceExec() {
	execs := m.bot().Execs()
	if len(execs) == 0 || m.bot().ExecWaits(execs[0]) {
		return
	}
	e := execs[0]
	ref := ExecRef{testBot, e.ID, e.Node}
	switch n := m.rand.IntN(4); {
	case e.Mode != ExecMigration:
		if m.write(e.Node, m.kept+"e") {
			m.kept += "e"
		}
		m.propose(&EndExec{ref, ""})
	case m.running != ref:
		m.beginMigration(ref)
	case n == 0:
		m.propose(&EndExec{ref, "it has failed"})
	case n == 1:
		isCurrent := e.Release == m.bot().Releases.Current
		if m.propose(&EndExec{ref, ""}) && isCurrent {
			m.kept = m.written
		}
	case m.write(e.Node, m.written+"m"):
		m.written += "m"
	}
}

func (m *migrationModel) beginMigration(ref ExecRef) {
	if !m.propose(&BeginMigration{ref}) {
		m.propose(&EndExec{ref, "it didn't run"})
		return
	}
	if slices.Contains(m.ran, ref.ID) {
		m.t.Fatalf("the migration %d runs twice", ref.ID)
	}
	m.ran = append(m.ran, ref.ID)
	m.running = ref
	m.written = m.kept
}

func (m *migrationModel) check(seed uint64) {
	b := m.bot()
	want := m.written
	_, isRunning := b.Exec(m.running.ID, m.running.Node)
	if !isRunning {
		m.running = ExecRef{}
		want = m.kept
	}
	if got := string(b.Files.Set.Contents("data/a").Bytes()); got != want {
		m.t.Fatalf("seed %d: the file has %q, want %q", seed, got, want)
	}
	if isRunning && len(b.execs) > 1 {
		m.t.Fatalf("seed %d: the migration isn't alone: %+v", seed, b.execs)
	}
	for _, cp := range m.worker().Copies {
		r, _ := b.Releases.Get(cp.Release)
		isForbidden := isRunning || r.Migration.IsDue() || (len(b.execs) > 0 && b.execs[0].Node != cp.Node)
		if hasBeenStarted(&cp) && isForbidden {
			m.t.Fatalf("seed %d: %+v runs with %+v", seed, cp, b.execs)
		}
	}
}
