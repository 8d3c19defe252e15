package shard

import (
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/shard/protocol"
)

func TestLeaderDropsSavedFilesAfterAWeek(t *testing.T) {
	t.Parallel()
	m, p := newTestManager(t)
	p.do(&fsm.Configure{Bot: "default", Config: []byte(`{}`)})
	p.do(&fsm.Rules{N: fsm.KnownRules})
	p.do(&fsm.Offer{
		ConsumerRef: fsm.ConsumerRef{Bot: "default", Consumer: fsm.WorkerConsumer},
		Copy:        fsm.Copy{ID: 1, Node: m.o.Self, Supervisor: 1},
	})
	p.do(&fsm.UpdateCopy{
		ConsumerRef: fsm.ConsumerRef{Bot: "default", Consumer: fsm.WorkerConsumer}, ID: 1, State: fsm.CopyGone,
	})
	for rev, text := range []string{"old", "new"} {
		set := fileset.Set{}.With(fileset.Changes{"a": {Path: "a", Contents: fileset.Of([]byte(text))}})
		put := fsm.WriteFiles{Bot: "default", To: fsm.ToPut, Rev: uint64(rev), ID: uint64(rev + 1)}
		for write := range put.Commands(fileset.Set{}, set) {
			p.do(write)
		}
	}
	saved := time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)
	const week = 7 * 24 * time.Hour
	for _, step := range []struct {
		after          time.Duration
		clocksAgree    bool
		commands, kept int
	}{
		{0, false, 1, 1},
		{week, true, 0, 1},
		{week + time.Second, false, 0, 1},
		{week + time.Second, true, 1, 0},
		{2 * week, true, 0, 0},
	} {
		m.lead.leader = protocol.NewLeader(m.o.Timing, m.now()) // that has proposed nothing yet
		m.lead.planTimedWork(saved.Add(step.after), step.clocksAgree)
		actions := m.lead.leader.TakeActions()
		for _, a := range actions {
			p.do(a.(protocol.LeaderPropose).Cmd)
		}
		m.o.Machine.View(func(_ uint64, s *fsm.State) {
			if kept := len(s.Bot("default").Files.Saved); len(actions) != step.commands || kept != step.kept {
				t.Errorf("%+v: %d commands, and %d versions are kept", step, len(actions), kept)
			}
		})
	}
}
