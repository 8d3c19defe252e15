//go:build unix

package execs_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
)

const (
	whyCutOff   = "its node has lost contact with the cluster"
	whySilent   = "its node is silent"
	whyStopping = "its node is stopping"
)

func TestExecRunsOnceWhereTheBotIs(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		c := b.start(script)
		p := b.process()
		hasPlace := p.Release == 1 && slices.Equal(p.Files, []string{"data"})
		if !slices.Equal(p.Command, script.Command) || !hasPlace || p.Key != "key of "+bot {
			b.Errorf("%+v", p.Exec)
		}
		c.follow(5 * time.Minute)
		p.exit(3)
		c.wantEnd(api.ExecEnd{Started: true, ExitCode: 3})
		if listed := b.listed(); len(listed) > 0 {
			b.Errorf("the end is reported while the state lists %+v", listed)
		}
		b.pass(time.Hour)
		b.wantSteps("StartExec, start, commit, EndExec")
	})
}

func TestEndWaitsForTheFiles(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		b.setFaults(faults{commit: func(ctx context.Context) error { return pause.For(ctx, time.Minute) }})
		c := b.start(script)
		b.process().exit(0)
		c.follow(50 * time.Second)
		b.wantSteps("StartExec, start, commit")
		c.wantEnd(api.ExecEnd{Started: true})
	})
}

func TestEndSaysWhyTheFilesAreNotCommitted(t *testing.T) {
	for why, cause := range map[string]func(*bed){
		"no room": func(b *bed) {
			b.setFaults(faults{commit: func(context.Context) error { return errors.New("no room") }})
		},
		"the files can't be replicated: too large": func(b *bed) { b.refuseFiles("too large") },
	} {
		onVirtualClock(t, func(b *bed) {
			c := b.start(script)
			p := b.process()
			cause(b)
			p.exit(0)
			c.wantEnd(api.ExecEnd{Started: true, Uncommitted: why})
		})
	}
}

func TestCommandThatCannotStart(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		c := b.start(api.ExecOptions{Command: []string{missingProgram}})
		c.wantEnd(api.ExecEnd{ExitCode: 127, Why: "it isn't installed"})
		b.wantSteps("StartExec, EndExec")
	})
}

func TestExecWithStopWaitsForTheBotsEnd(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		c := b.start(api.ExecOptions{Command: script.Command, Stop: true})
		c.follow(time.Minute)
		b.wantSteps("StartExec")
		b.endServingCopy()
		b.process().exit(0)
		c.wantEnd(api.ExecEnd{Started: true})
	})
}

func TestExecThatIsInterruptedWhileItWaitsNeverRuns(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		c := b.start(api.ExecOptions{Command: script.Command, Stop: true})
		b.check(b.router.End(b.Context(), c.exec))
		c.wantEnd(api.ExecEnd{ExitCode: 1, Why: "it was interrupted"})
		b.endServingCopy()
		b.pass(time.Minute)
		b.wantSteps("StartExec, EndExec")
	})
}

func TestFailedStartRunsNothing(t *testing.T) {
	for name, tc := range map[string]struct {
		before  func(*bed)
		options api.ExecOptions
		want    error
		steps   string
	}{
		"no command": {func(*bed) {}, api.ExecOptions{}, errs.ErrBadRequest, ""},
		"a migration is due": {
			func(b *bed) { b.deploy("migrate") }, script, errs.ErrRefused, "StartExec",
		},
		"the node is stopping": {func(b *bed) { b.runner.Leave(b.Context()) }, script, errs.ErrRefused, ""},
		"the proposal is lost": {
			func(b *bed) { b.setFaults(faults{lost: fsm.KindOf(new(fsm.StartExec))}) }, script, errs.ErrNoQuorum, "",
		},
		"its outcome is unknown": {
			func(b *bed) { b.setFaults(faults{unanswered: fsm.KindOf(new(fsm.StartExec))}) }, script, errs.ErrNoQuorum,
			"StartExec, EndExec",
		},
	} {
		t.Run(name, func(t *testing.T) {
			onVirtualClock(t, func(b *bed) {
				tc.before(b)
				if _, err := b.router.Start(b.Context(), b.Self().ID, tc.options); !errors.Is(err, tc.want) {
					b.Errorf("%v, want %v", err, tc.want)
				}
				b.pass(time.Minute)
				b.wantSteps(tc.steps)
				b.awaitEmptyList()
			})
		})
	}
}

func TestStartOutlastsAChangeOfTheLeader(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		b.setFaults(faults{unanswered: fsm.KindOf(new(fsm.StartExec))})
		time.AfterFunc(2*time.Second, func() { b.setFaults(faults{}) })
		c := b.start(script)
		b.process().exit(0)
		c.wantEnd(api.ExecEnd{Started: true})
		b.wantSteps("StartExec, start, commit, EndExec")
	})
}

func TestLateRepeatOfAStartRunsNothing(t *testing.T) {
	for _, after := range []time.Duration{0, time.Hour} { // the node remembers the exec, or has forgotten it
		onVirtualClock(t, func(b *bed) {
			c := b.start(script)
			b.process().exit(0)
			c.wantEnd(api.ExecEnd{Started: true})
			b.pass(after)
			b.must(&fsm.StartExec{ExecRef: c.ref(), Alone: true})
			b.awaitEmptyList()
			b.wantSteps("StartExec, start, commit, EndExec")
		})
	}
}

func (c *client) ref() fsm.ExecRef { return fsm.ExecRef{Bot: bot, ID: c.exec.ID, Node: c.Self()} }

// givingUp is what the leader proposes for a silent node.
func (c *client) givingUp() fsm.Command {
	return &fsm.EndExec{ExecRef: c.ref(), Failure: whySilent}
}

func TestNodeEndsAnExec(t *testing.T) {
	for why, cause := range map[string]func(*client){
		"it was interrupted":                         func(c *client) { c.check(c.router.End(c.Context(), c.exec)) },
		"the connection to its user was lost":        func(c *client) { c.pass(api.ExecLease + time.Second) },
		"another release has become the current one": func(c *client) { c.deploy("") },
		"its node is being drained":                  func(c *client) { c.must(&fsm.Drain{ID: c.Self().ID, On: true}) },
		whyStopping: func(c *client) {
			c.runner.Leave(c.Context())
			c.wantSteps("StartExec, start, SIGTERM, commit, EndExec")
		},
	} {
		t.Run(why, func(t *testing.T) {
			onVirtualClock(t, func(b *bed) {
				c := b.start(script)
				b.process()
				cause(c)
				c.wantEnd(api.ExecEnd{Started: true, ExitCode: terminated, Why: why})
				b.wantSteps("StartExec, start, SIGTERM, commit, EndExec")
			})
		})
	}
}

func TestEmptyInputRenewsTheLease(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		c := b.start(script)
		for range 10 {
			b.pass(api.ExecLease - time.Second)
			c.send(api.ExecInput{})
		}
		b.wantSteps("StartExec, start")
	})
}

func TestEndStaysForAMinuteAfterTheLastRequest(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		c := b.start(script)
		b.process().exit(3)
		for range 3 {
			c.wantEnd(api.ExecEnd{Started: true, ExitCode: 3})
			b.pass(time.Minute - time.Second)
		}
		b.pass(2 * time.Second)
		if _, err := b.router.Output(b.Context(), c.exec, 0, false); !errors.Is(err, errs.ErrNotFound) {
			b.Errorf("a minute later: %v", err)
		}
	})
}

func TestExecThatTheStateHasDroppedIsKilled(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		c := b.start(script)
		b.process()
		b.must(c.givingUp())
		c.wantEnd(api.ExecEnd{Started: true, ExitCode: killed, Why: whyCutOff, Uncommitted: whyCutOff})
	})
}

// cutOff starts an exec, and returns when its node has been out of contact for some seconds.
func (b *bed) cutOff() (*client, *process) {
	b.Helper()
	c := b.start(script)
	p := b.process()
	b.isCutOff.Store(true)
	c.follow(4 * time.Second)
	b.wantSteps("StartExec, start, pause")
	return c, p
}

func TestExecIsPausedUntilItsNodeHasCaughtUp(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		c, p := b.cutOff()
		b.setFaults(faults{lost: fsm.KindOf(new(fsm.BeginMigration))})
		b.isCutOff.Store(false)
		c.follow(4 * time.Second)
		b.wantSteps("StartExec, start, pause")
		b.setFaults(faults{})
		c.follow(time.Minute)
		p.exit(0)
		c.wantEnd(api.ExecEnd{Started: true})
		b.wantSteps("StartExec, start, pause, BeginMigration, resume, commit, EndExec")
	})
}

func TestExecThatWasDroppedMeanwhileNeverResumes(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		c, _ := b.cutOff()
		b.setFaults(faults{inFlight: c.givingUp()})
		b.isCutOff.Store(false)
		c.wantEnd(api.ExecEnd{Started: true, ExitCode: killed, Why: whyCutOff, Uncommitted: whyCutOff})
		b.wantSteps("StartExec, start, pause, BeginMigration, SIGKILL, commit")
	})
}

// To tell it to end would hang up its terminal, and that resumes a process.
func TestPausedExecIsKilledWhenItsUserIsLost(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		b.cutOff()
		b.pass(api.ExecLease + time.Second)
		b.wantSteps("StartExec, start, pause, SIGKILL, commit")
	})
}

func TestExecDoesNotStartWithoutContact(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		c := b.start(api.ExecOptions{Command: script.Command, Stop: true})
		b.isCutOff.Store(true)
		b.endServingCopy()
		c.follow(4 * time.Second)
		b.wantSteps("StartExec")
		b.isCutOff.Store(false)
		b.process().exit(0)
		c.wantEnd(api.ExecEnd{Started: true})
	})
}

func TestExecRunsInTheReleaseThatItNames(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		b.deploy("")
		c := b.start(api.ExecOptions{Command: script.Command, Release: new(uint64(1))})
		b.endServingCopy()
		c.follow(time.Minute)
		b.wantSteps("ExecInRelease")
		done := fsm.Install{State: fsm.InstallDone, Seq: 1000}
		b.must(&fsm.ReportInstall{Bot: bot, Node: b.Self(), Release: 1, ID: 100, Install: done})
		p := b.process()
		if p.Release != 1 {
			b.Errorf("%+v", p.Exec)
		}
		p.exit(0)
		c.wantEnd(api.ExecEnd{Started: true})
	})
}

func TestUserIsToldOfANodeThatStaysCutOff(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		c, _ := b.cutOff()
		c.follow(10 * time.Second)
		c.wantEnd(api.ExecEnd{Started: true, ExitCode: killed, Why: whyCutOff, Uncommitted: whyCutOff})
		b.isCutOff.Store(false)
		b.awaitEmptyList()
	})
}

func TestCloseKillsWhatHasOutlastedTheLeave(t *testing.T) {
	onVirtualClock(t, func(b *bed) {
		c := b.start(script)
		b.process().ignoresSIGTERM.Store(true)
		ctx, cancel := context.WithTimeout(b.Context(), time.Second)
		defer cancel()
		b.runner.Leave(ctx)
		b.wantSteps("StartExec, start, SIGTERM")
		b.check(b.runner.Close())
		want := api.ExecEnd{Started: true, ExitCode: killed, Why: whyStopping, Uncommitted: whyStopping}
		if end := c.peek(0).End; end == nil || *end != want {
			b.Errorf("the end is %+v, want %+v", end, want)
		}
	})
}
