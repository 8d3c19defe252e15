//go:build unix

package execs_test

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/worker"
)

const migratedOnce = "BeginMigration, start, commit, EndExec"

// migrate deploys release 2 with a migration, and ends the old copy. The state then gives the migration to the node.
func (b *bed) migrate() *client {
	b.Helper()
	_, id := b.deploy("node migrate.js")
	b.endServingCopy()
	return b.clientOf(b.router, api.Exec{Node: b.Self().ID, ID: id})
}

// wantRelease waits for the end of the migration, and compares what has become of its release.
func (b *bed) wantRelease(state fsm.ReleaseState, why string) {
	b.Helper()
	b.awaitEmptyList()
	var release fsm.Release
	b.withBot(func(state *fsm.Bot) { release, _ = state.Releases.Get(2) })
	hasSucceeded := state == fsm.ReleaseStarting
	if release.State != state || !strings.HasSuffix(release.Why, why) || release.Migration.IsDone() != hasSucceeded {
		b.Fatalf("the release is %v (%q) with %+v, want %v (%q)",
			release.State, release.Why, release.Migration, state, why)
	}
}

func TestMigrationRunsWithoutAClient(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		b.migrate()
		p := b.process()
		if !slices.Equal(p.Command, []string{"/bin/sh", "-c", "node migrate.js"}) || p.Release != 2 || p.Stdin != nil {
			b.Errorf("%+v", p.Exec)
		}
		b.pass(5 * time.Minute)
		p.exit(0)
		b.wantRelease(fsm.ReleaseStarting, "")
		b.pass(5 * time.Minute)
		b.wantSteps(migratedOnce)
	})
}

func TestEachReaderAndTheLogsGetAMigrationsLines(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		first := b.migrate()
		p := b.process()
		p.Output(worker.Line{PID: 7, Stream: api.ExecStdout, Text: "2 tables"})
		p.Output(worker.Line{PID: 7, Stream: api.ExecStderr, Text: "slow"})
		p.exit(0)
		for _, c := range []*client{first, first, b.clientOf(b.router, first.exec)} {
			c.wantEnd(api.ExecEnd{Started: true})
			if c.printed[api.ExecStdout] != "2 tables\n" || c.printed[api.ExecStderr] != "slow\n" {
				b.Errorf("%q", c.printed)
			}
		}
		want := []botlog.Line{
			{Kind: api.LogDeploy, Release: 2, Text: "migrating for release 2"},
			{Kind: api.LogStdout, Release: 2, PID: 7, Text: "2 tables"},
			{Kind: api.LogStderr, Release: 2, PID: 7, Text: "slow"},
		}
		if !reflect.DeepEqual(b.kept, want) {
			b.Errorf("the logs have %+v, want %+v", b.kept, want)
		}
	})
}

func TestMigrationThatNobodyReadsKeepsItsLastLines(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		c := b.migrate()
		p := b.process()
		for i := range 2000 {
			p.Output(worker.Line{Stream: api.ExecStdout, Text: fmt.Sprintf("%1000d", i)})
		}
		p.exit(0)
		c.wantEnd(api.ExecEnd{Started: true})
		got := c.printed[api.ExecStdout]
		if len(got) > buffered || len(got) < buffered/2 || !strings.HasSuffix(got, " 1999\n") {
			b.Errorf("%d bytes, which end with %q", len(got), got[max(0, len(got)-10):])
		}
	})
}

func TestFailedMigrationFailsItsRelease(t *testing.T) {
	for why, end := range map[string]func(*bed, *process){
		"exit status 3": func(_ *bed, p *process) { p.exit(3) },
		"no room": func(b *bed, p *process) {
			b.setFaults(faults{commit: func(context.Context) error { return errors.New("no room") }})
			p.exit(0)
		},
		"the files can't be replicated: too large": func(b *bed, p *process) {
			b.refuseFiles("too large")
			p.exit(0)
		},
		whyStopping: func(b *bed, _ *process) { b.check(b.runner.Close()) },
	} {
		t.Run(why, func(t *testing.T) {
			onVirtualClock(t, func(b *bed) {
				b.migrate()
				end(b, b.process())
				b.wantRelease(fsm.ReleaseMigrationFailed, why)
			})
		})
	}
}

func (b *bed) rollBack() {
	back := &fsm.Rollback{Bot: bot, Release: 1}
	b.withBot(func(state *fsm.Bot) { back.Rev = state.Releases.Rev })
	b.must(back)
}

func TestRollbackEndsAMigration(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		c := b.migrate()
		b.process()
		b.rollBack()
		c.wantEnd(api.ExecEnd{Started: true, ExitCode: terminated, Why: "its deploy was cancelled"})
		b.wantRelease(fsm.ReleaseCancelled, "")
	})
}

func TestMigrationThatCouldNotBeUndoneDoesNotStart(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		b.refuseFiles("too large")
		b.migrate()
		b.wantRelease(fsm.ReleaseMigrationFailed, "couldn't be undone; `botnode status` says why")
		b.wantSteps("BeginMigration, EndExec")
	})
}

func TestMigrationRunsOnceWhicheverProposalFails(t *testing.T) {
	for name, tc := range map[string]struct {
		faults    faults
		meanwhile string
	}{
		"the beginning is lost":       {faults{lost: fsm.KindOf(new(fsm.BeginMigration))}, ""},
		"the beginning is unanswered": {faults{unanswered: fsm.KindOf(new(fsm.BeginMigration))}, "BeginMigration"},
		"the end is lost":             {faults{lost: fsm.KindOf(new(fsm.EndExec))}, "BeginMigration, start, commit"},
		"the end is unanswered":       {faults{unanswered: fsm.KindOf(new(fsm.EndExec))}, migratedOnce},
	} {
		t.Run(name, func(t *testing.T) {
			onVirtualClock(t, func(b *bed) {
				b.setFaults(tc.faults)
				b.migrate()
				exitAtOnce := func() {
					for len(b.launched) > 0 {
						b.process().exit(0)
					}
				}
				b.pass(time.Second)
				exitAtOnce()
				b.pass(3 * time.Minute)
				b.wantSteps(tc.meanwhile)
				b.setFaults(faults{})
				b.pass(time.Second)
				exitAtOnce()
				b.wantRelease(fsm.ReleaseStarting, "")
				b.wantSteps(migratedOnce)
			})
		})
	}
}

// A migration that is killed may have done its work outside of the files, so it has to stay paused for any time.
func TestMigrationOutlastsALossOfContact(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		b.migrate()
		p := b.process()
		b.isCutOff.Store(true)
		b.pass(2 * time.Minute)
		b.isCutOff.Store(false)
		b.pass(time.Second)
		p.exit(0)
		b.wantRelease(fsm.ReleaseStarting, "")
		b.wantSteps("BeginMigration, start, pause, resume, commit, EndExec")
	})
}

func TestNodeLeavesAfterItsMigration(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		b.migrate()
		p := b.process()
		time.AfterFunc(time.Minute, func() { p.exit(0) })
		b.runner.Leave(b.Context())
		b.wantSteps(migratedOnce)
		b.wantRelease(fsm.ReleaseStarting, "")
	})
}

func TestStoppingNodeBeginsNoMigration(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		b.runner.Leave(b.Context())
		b.migrate()
		b.pass(time.Minute)
		b.wantSteps("")
		b.wantWaitingRelease()
	})
}

// wantWaitingRelease checks that release 2 is still to get its migration.
func (b *bed) wantWaitingRelease() {
	b.Helper()
	b.withBot(func(state *fsm.Bot) {
		if r, _ := state.Releases.Get(2); r.State != fsm.ReleaseStarting || !r.Migration.IsDue() {
			b.Errorf("the release is %v (%q) with %+v", r.State, r.Why, r.Migration)
		}
	})
}

func TestNodeThatClosesBeforeTheCommandFailsNoRelease(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		b.setFaults(faults{lost: fsm.KindOf(new(fsm.BeginMigration))})
		b.migrate()
		b.pass(time.Second)
		b.check(b.runner.Close())
		b.pass(time.Minute)
		b.wantWaitingRelease()
	})
}

func TestMigrationThatWasTakenBackMayComeAgain(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		b.setFaults(faults{lost: fsm.KindOf(new(fsm.BeginMigration))})
		b.migrate()
		b.pass(time.Second)
		b.must(&fsm.Drain{ID: b.Self().ID, On: true})
		b.pass(time.Second)
		b.awaitEmptyList()
		b.setFaults(faults{})
		b.must(&fsm.Drain{ID: b.Self().ID})
		b.process().exit(0)
		b.wantRelease(fsm.ReleaseStarting, "")
		b.wantSteps(migratedOnce)
	})
}

func TestMigrationThatWasGivenUpNeverResumes(t *testing.T) {
	for name, giveUp := range map[string]func(*client){
		"the node has applied that": func(c *client) { c.must(c.givingUp()) },
		"that isn't committed yet":  func(c *client) { c.setFaults(faults{inFlight: c.givingUp()}) },
		"by a rollback":             func(c *client) { c.rollBack() },
	} {
		t.Run(name, func(t *testing.T) {
			onVirtualClock(t, func(b *bed) {
				c := b.migrate()
				b.process().ignoresSIGTERM.Store(true)
				b.isCutOff.Store(true)
				b.pass(time.Second)
				giveUp(c)
				b.isCutOff.Store(false)
				b.pass(time.Second)
				b.awaitEmptyList()
				if got := b.signals(); got != "pause, SIGKILL" {
					b.Errorf("the signals are %q", got)
				}
			})
		})
	}
}

func TestLateAnswerNeitherStartsNorResumesAMigration(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		b.setFaults(faults{meanwhile: func() { b.isCutOff.Store(true) }})
		b.migrate()
		b.pass(time.Minute)
		b.wantSteps("BeginMigration")
	})
	onVirtualClock(t, func(b *bed) {
		b.migrate()
		b.process()
		b.isCutOff.Store(true)
		b.pass(time.Second)
		b.setFaults(faults{meanwhile: func() { b.isCutOff.Store(true) }})
		b.isCutOff.Store(false)
		b.pass(time.Minute)
		b.wantSteps("BeginMigration, start, pause")
	})
}

// The replication pauses a command for a moment now and then, and the node may stall in that moment.
func TestPauseOfTheKeeperDoesNotEndWithoutContact(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		b.migrate()
		p := b.process()
		b.isCutOff.Store(true)
		p.BeforeResume()
		b.wantSteps("BeginMigration, start, pause")
	})
}

func TestClientCannotEndOrFeedAMigration(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		c := b.migrate()
		b.process()
		_, inputErr := b.router.Input(b.Context(), c.exec, api.ExecInput{Data: []byte("y")})
		endErr := b.router.End(b.Context(), c.exec)
		if !errors.Is(inputErr, errs.ErrRefused) || !errors.Is(endErr, errs.ErrRefused) {
			b.Errorf("input: %v; end: %v", inputErr, endErr)
		}
		c.follow(time.Minute)
	})
}
