package protocol

import (
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

func TestBlockedProgramIsEndedOnlyIfThatHelps(t *testing.T) {
	for name, tc := range map[string]struct {
		hasFallback, hasStandby, hasSecondProcess, ownerWantsIt, isEnded bool
	}{
		"nothing else can serve":     {},
		"an earlier release can":     {hasFallback: true, isEnded: true},
		"a standby can":              {hasStandby: true, isEnded: true},
		"another process is held up": {hasSecondProcess: true, isEnded: true},
		"its owner wants that":       {ownerWantsIt: true, isEnded: true},
	} {
		r := newOutage(link.Settings{Standby: tc.hasStandby, RestartBlocked: tc.ownerWantsIt})
		if tc.hasFallback {
			r.deploy(1)
			r.exit(r.started[1])
			r.run(time.Second)
		}
		p := r.login(link.Message{}, 0)
		if tc.hasSecondProcess {
			p.copy.AddLink(nil, link.Message{Process: "second"})
		}
		if tc.hasStandby {
			r.offerElsewhere()
			for _, cp := range r.worker().Copies {
				if cp.Standby {
					r.apply(&fsm.UpdateCopy{ConsumerRef: rigWorker, ID: cp.ID, State: fsm.CopyReady})
				}
			}
		}
		r.say()
		r.run(hungAfter) // unlike pass, this reads nothing
		if !p.copy.isServing() {
			t.Errorf("%s: the program is ended too early", name)
		}
		r.say()
		r.run(time.Minute)
		if p.copy.isServing() == tc.isEnded {
			t.Errorf("%s: the program still runs: %t", name, p.copy.isServing())
		}
		if tc.isEnded {
			continue
		}
		if p.pass(time.Second); !r.worker().Finished(2) {
			t.Errorf("%s: the event that has waited isn't run", name)
		}
	}
}

func TestOnlyARestartThatIsToldNotToWaitEndsABlockedProgramAtOnce(t *testing.T) {
	const drainTimeout = 30 * time.Second
	for name, tc := range map[string]struct {
		restart    fsm.RestartConsumer
		blockedFor time.Duration
		isEnded    bool
	}{
		"restart --now":                      {blockedFor: 2 * drainTimeout, isEnded: true},
		"restart --now during a short block": {blockedFor: drainTimeout * 2 / 3},
		"restart": {
			restart: fsm.RestartConsumer{Wait: fsm.DefaultWait}, blockedFor: 2 * drainTimeout,
		},
	} {
		r := newOutage(link.Settings{DrainTimeoutMS: drainTimeout.Milliseconds()})
		p := r.login(link.Message{}, 0)
		r.say()
		r.run(tc.blockedFor) // unlike pass, this reads nothing
		tc.restart.ConsumerRef = rigWorker
		tc.restart.Version = r.worker().Version + 1
		r.apply(&tc.restart)
		r.run(2 * time.Second)
		if isEnded := !p.copy.runsEvents(); isEnded != tc.isEnded {
			t.Errorf("%s: the program is ended: %t", name, isEnded)
		}
	}
}
