package cluster_test

import (
	"io"
	"path/filepath"
	"testing"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/storage/datakey"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
)

// TestClusterKnowsItsID from its first entry on: the leader that writes it knows the id
// before it leads.
func TestClusterKnowsItsID(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		for range 20 {
			l, _ := tuned(t, simtest.Dir(t), nil, "joe")
			wait.Until(t, "a leader", func() bool { _, _, ok := l.Leader(); return ok })
			if got, want := replicatedID(l.Node("joe")), l.Node("joe").ClusterID(); got != want || want == "" {
				t.Fatalf("the state says %q, the node %q", got, want)
			}
			must(t, l.Close())
		}
	})
}

// TestInitWaitsForTheBots: a script's next command may name a bot.
func TestInitWaitsForTheBots(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := tuned(t, "", nil, "mike")
		for range 20 {
			n, end, err := l.Outside("joe")
			must(t, err)
			_, err = n.Admin().Member.Init(ctx)
			n.View(func(s *fsm.State) {
				if err != nil || s.Bot("default") == nil {
					t.Errorf("Init returned %v before the bot existed", err)
				}
			})
			end()
		}
	})
}

// born is a state machine that notes the rules in force when its cluster got its id.
type born struct {
	*fsm.Machine
	rules uint64
}

// Apply implements consensus.Machine.
func (b *born) Apply(index uint64, entry []byte) any {
	res := b.Machine.Apply(index, entry)
	b.View(func(_ uint64, s *fsm.State) {
		if b.rules == 0 && s.ClusterID != "" {
			b.rules = s.Rules
		}
	})
	return res
}

// Capture implements consensus.Machine.
func (*born) Capture() (consensus.Snapshot, error) { return nil, io.ErrUnexpectedEOF }

// TestClusterIsBornWithTheNewestRules: the entry with its id brings them, so that no
// member can come between the two, and nothing that depends on the rules has to be tried
// again in a new cluster's first second.
func TestClusterIsBornWithTheNewestRules(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		dir := simtest.Dir(t)
		l, _ := tuned(t, dir, nil, "joe", "mike")
		for _, id := range l.Living() {
			n := l.Node(id)
			wait.Until(t, id+" has the id", func() bool { return replicatedID(n) != "" })
			n.View(func(s *fsm.State) {
				if s.Rules != fsm.KnownRules {
					t.Errorf("%s has rules %d, want %d", id, s.Rules, fsm.KnownRules)
				}
			})
		}
		must(t, l.Close())
		key, err := datakey.Load(filepath.Join(dir, "joe"), "", nil)
		must(t, err)
		log, err := consensus.OpenOffline(consensus.Options{ID: "joe", Dir: filepath.Join(dir, "joe"), Key: key})
		must(t, err)
		b := &born{Machine: fsm.NewMachine()}
		_, err = log.Replay(b)
		must(t, err)
		must(t, log.Close())
		if b.rules != fsm.KnownRules {
			t.Errorf("born with rules %d, want %d", b.rules, fsm.KnownRules)
		}
	})
}

// replicatedID returns the cluster's id as a node's state has it.
func replicatedID(n *node.Node) (id string) {
	n.View(func(s *fsm.State) { id = s.ClusterID })
	return id
}
