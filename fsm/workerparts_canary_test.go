package fsm

import (
	"strings"
	"testing"
)

func TestACanaryOutlastsTheEndOfAllParts(t *testing.T) {
	for name, interrupt := range map[string]func(*partsBench){
		"stop": func(b *partsBench) {
			b.must(stopWorker(0))
			b.wantActive(releaseOfCopy, "")
			b.must(resumeWorker(b.worker().Stop.Rev))
		},
		"exec --stop": func(b *partsBench) {
			node, _ := b.bot().ExecNode(ExecAlone)
			exec := ExecRef{Bot: testBot, ID: 1, Node: node}
			b.must(&StartExec{ExecRef: exec, Alone: true})
			b.wantActive(releaseOfCopy, "")
			b.must(&EndExec{ExecRef: exec})
		},
		"all nodes restart": func(b *partsBench) {
			for _, node := range []NodeRef{joe, mike, robert} {
				b.down(node)
			}
			for _, id := range []string{"joe", "mike", "robert"} {
				b.up(NodeRef{ID: id, Inc: 2})
			}
		},
	} {
		for _, c := range []struct{ setting, children, during, failure, after string }{
			{"3", "", "1 1 2", "", "2 2 2"},
			{"3", "", "1 1 2", "errors", "1 1 1"},
			{PartsOfManager, "2", "1 1 2", "", "2 2 2"},
			{PartsOfManager, "2", "1 1 2", "errors", "1 1 1"},
		} {
			t.Run(name+"/"+c.setting, func(t *testing.T) {
				b := runningParts(t, c.setting, c.children)
				b.deploy()
				b.wantActive(releaseOfCopy, c.during)
				interrupt(b)
				b.wantActive(releaseOfCopy, c.during)
				b.judge(c.failure)
				b.wantActive(releaseOfCopy, c.after)
			})
		}
	}
}

func TestWhyNoCanary(t *testing.T) {
	migrate := func(b *partsBench) { b.must(b.deployWithMigration()) }
	deploy := func(b *partsBench) { b.deploy() }
	whileStopped := func(b *partsBench) {
		b.must(stopWorker(0))
		b.settle()
		b.deploy()
	}
	for name, c := range map[string]struct {
		setting, children string
		folders           WorkerSetup
		deploy            func(*partsBench)
		want              string
	}{
		"a usual deploy":       {"3", "", emptyFolder, deploy, ""},
		"a migration":          {"3", "", emptyFolder, migrate, "migration"},
		"a manager's":          {PartsOfManager, "2", emptyFolder, migrate, "migration"},
		"a bot of one process": {"", "", emptyFolder, migrate, ""},
		"replicated files":     {"3", "", deploysWithFiles, deploy, "replicated files"},
		"a stopped bot":        {"3", "", emptyFolder, whileStopped, "no part was running"},
		"a stopped manager":    {PartsOfManager, "2", emptyFolder, whileStopped, "no part was running"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newPartsBench(t, c.setting, c.children, c.folders)
			if why := b.bot().WhyNoCanary(); why != "" {
				t.Errorf("the first deploy: %q", why)
			}
			b.settle()
			c.deploy(b)
			for _, node := range b.nodes {
				b.supervise(node)
			}
			if why := b.bot().WhyNoCanary(); (why == "") != (c.want == "") || !strings.Contains(why, c.want) {
				t.Errorf("%q, want %q", why, c.want)
			}
		})
	}
}

func TestARollbackSwitchesAllPartsAtOnce(t *testing.T) {
	b := runningParts(t, "3", "")
	b.deploy()
	b.settle()
	b.judge("")
	b.wantActive(releaseOfCopy, "2 2 2")
	b.must(&Rollback{testBot, b.bot().Releases.Rev, 1})
	for _, node := range b.nodes {
		b.supervise(node)
	}
	if b.bot().IsRolling() || b.worker().Rollout.Canary != "" {
		t.Errorf("a part waits for its turn\n%s", b.describe())
	}
	b.wantActive(releaseOfCopy, "1 1 1")
}

func TestPartsShareOneWait(t *testing.T) {
	b := runningParts(t, "3", "")
	b.must(&RestartConsumer{ConsumerRef: theWorker, Version: b.worker().Version + 1, Wait: DefaultWait})
	for i, step := range []struct{ limit, left WaitLimit }{{DefaultWait, 90_000}, {90_000, NoWait}, {NoWait, NoWait}} {
		part := b.bot().workerParts()[2-i]
		if part.Quiet.Limit != step.limit || b.bot().AwaitsTurn(part) {
			t.Fatalf("%s may wait for %d ms, want %d\n%s", part.Name, part.Quiet.Limit, step.limit, b.describe())
		}
		b.do(&ReportUse{ConsumerRef: refOf(part), ID: part.Quiet.Copy, Version: part.Version, Left: step.left})
		for len(b.starts) <= i {
			for _, node := range b.nodes {
				b.supervise(node)
			}
			b.eachCopy(b.advance)
		}
	}
}

func TestWhenTheWholeWorkerEnds(t *testing.T) {
	leave := func(nodes ...NodeRef) func(*partsBench) {
		return func(b *partsBench) {
			for _, node := range nodes {
				n, _ := b.bot().WorkerNode(node)
				b.must(&Leave{ConsumerRef: theWorker, Supervisor: n.Supervisor})
			}
		}
	}
	for name, c := range map[string]struct {
		do   func(*partsBench)
		want bool
	}{
		"a stop":            {func(b *partsBench) { b.must(stopWorker(0)) }, true},
		"all nodes stop":    {leave(joe, mike, robert), true},
		"no more spreading": {func(b *partsBench) { b.configure("") }, true},
		"nor a manager": {func(b *partsBench) {
			manager, _ := new(b.worker()).Active()
			b.must(&UpdateCopy{ConsumerRef: theWorker, ID: manager.ID, State: CopyGone, Why: "killed"})
			b.configure("")
		}, true},
		"a resume":        {func(b *partsBench) { b.must(stopWorker(0), resumeWorker(1)) }, false},
		"only a node":     {leave(joe), false},
		"a usual restart": {(*partsBench).restartAll, false},
	} {
		b := runningParts(t, PartsOfManager, "3")
		b.eachCopy(func(c *Consumer, _ Copy) { c.inState(CopyActive).Exclusive = true })
		c.do(b)
		if got := b.bot().WholeWorkerEnds(); got != c.want || !b.bot().AnyPartDrains() {
			t.Errorf("%s: %t\n%s", name, got, b.describe())
		}
	}
}

func TestAStopDuringACanaryThatHasOvertakenADeploy(t *testing.T) {
	b := runningParts(t, "3", "")
	b.deploy()
	b.settle()
	b.judge("")
	b.deploy() // the last part still has release 1
	b.wantActive(releaseOfCopy, "1 2 3")
	b.must(stopWorker(0))
	b.settle()
	b.must(resumeWorker(b.worker().Stop.Rev))
	b.wantActive(releaseOfCopy, "2 2 3")
}
