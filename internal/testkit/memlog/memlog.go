// Package memlog gives a test a replica without Raft: each command is applied as soon as it is proposed.
package memlog

import (
	"context"
	"testing"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/replica"
)

// Leader is the id of the node that leads.
const Leader = "joe"

// Replica returns the replica of a new cluster with the newest rules, after the commands. It is for one goroutine.
func Replica(t testing.TB, cmds ...fsm.Command) *replica.Replica {
	t.Helper()
	l := &log{machine: fsm.NewMachine()}
	r := replica.New(replica.Options{
		Machine: l.machine, Log: l, ClusterID: func() string { return "c" }, Fresh: func() bool { return true },
	})
	for _, cmd := range append([]fsm.Command{&fsm.Init{ClusterID: "c"}, &fsm.Rules{N: fsm.KnownRules}}, cmds...) {
		if _, err := r.Command(t.Context(), cmd); err != nil {
			t.Fatalf("%T: %v", cmd, err)
		}
	}
	return r
}

type log struct {
	machine *fsm.Machine
	index   uint64
}

// Propose implements replica.Log.
func (l *log) Propose(_ context.Context, cmd []byte) ([]byte, error) {
	l.index++
	results, _ := l.machine.Apply(l.index, fsm.EncodeBatch([][]byte{cmd})).([]fsm.Result)
	return fsm.EncodeResult(results[0]), nil
}

// LinearizableIndex implements replica.Log.
func (l *log) LinearizableIndex(context.Context) (uint64, error) { return l.index, nil }

// WaitApplied implements replica.Log.
func (*log) WaitApplied(context.Context, uint64) error { return nil }

// Leader implements replica.Log.
func (*log) Leader() consensus.Leader { return consensus.Leader{ID: Leader, Known: true} }

// Member implements replica.Log.
func (*log) Member() bool { return true }
