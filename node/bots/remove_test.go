package bots

import (
	"errors"
	"testing"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
)

// TestNoRemovalIsProposedBeforeItsRules: a node of rules 6 would stop at the command.
func TestNoRemovalIsProposedBeforeItsRules(t *testing.T) {
	for rules, want := range map[uint64]error{6: errs.ErrRefused, 7: nil} {
		s := fsm.NewState()
		for _, c := range []fsm.Command{&fsm.Rules{N: rules}, &fsm.Configure{Bot: "music", Config: []byte(`{}`)}} {
			if _, err := s.Apply(fsm.Encode(1, c)); err != nil {
				t.Fatal(err)
			}
		}
		if cmd, err := removal(s, "music"); !errors.Is(err, want) || (cmd == nil) == (want == nil) {
			t.Errorf("rules %d: %+v, %v", rules, cmd, err)
		}
	}
}
