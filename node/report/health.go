package report

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/fsm"
)

// Live implements admin.Reporter. The node counts as live if the state machine's lock can be taken.
func (l *Local) Live() error {
	free := make(chan struct{})
	go func() {
		l.State.View(func(*fsm.State) {})
		close(free)
	}()
	select {
	case <-free:
		return nil
	case <-time.After(2 * time.Second):
		return errors.New("the Raft state machine is stuck")
	}
}

// Ready implements admin.Reporter.
func (l *Local) Ready() []admin.Check {
	if !l.State.Member() {
		return []admin.Check{{Name: "member", Problem: "not in a cluster yet"}}
	}
	check := func(name string, bad bool, problem string) admin.Check {
		if !bad {
			problem = ""
		}
		return admin.Check{Name: name, Problem: problem}
	}
	commit := l.Raft.CommitIndex()
	applied := l.Raft.AppliedIndex()
	waiting := l.Manager.Waiting()
	return []admin.Check{
		check("member", false, ""),
		check("sync", len(waiting) > 0,
			"waiting for "+strings.Join(waiting, ", ")+" to come up, or for --sync-timeout to expire"),
		check("leader", !l.Raft.Leader().Known, "no leader is known"),
		check("applied", commit > applied+1000, fmt.Sprintf("%d Raft log entries behind", int64(commit-applied))),
		check("token", l.Bots.LacksToken() != "",
			"no token for bot "+l.Bots.LacksToken()+": run `botnode bot-token set`"),
		check("fresh", !l.Manager.Fresh(), "no recent contact with a leader"),
	}
}
