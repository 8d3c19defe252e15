package node

import (
	"context"
	"slices"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/redact"
)

// maxOldSecrets bounds the lines of replaced values of `botnode env` that a node goes on hiding.
const maxOldSecrets = 1000

// Hide removes from a text the secrets of Options.Hide, and the values of `botnode env`. It takes no lock, so it may be
// called while the state is viewed or applied.
func (n *Node) Hide(text string) string {
	if hide := n.hideEnv.Load(); hide != nil {
		text = (*hide)(text)
	}
	return n.o.Hide(text)
}

// followEnv tells Hide the values of `botnode env`. Replaced values stay hidden, since a process that was started with
// them may still run.
func (n *Node) followEnv(ctx context.Context) {
	var variables []string
	var old []string
	for {
		before := variables
		err := n.AwaitTopology(ctx, func(s *fsm.State) bool {
			variables = n.envOfAllBots(s)
			return !slices.Equal(variables, before)
		})
		if err != nil {
			return
		}
		replaced := slices.DeleteFunc(before, func(pair string) bool { return slices.Contains(variables, pair) })
		old = append(old, redact.ValuesOf(replaced)...)
		old = old[max(0, len(old)-maxOldSecrets):]
		n.hideEnv.Store(new(redact.New(slices.Concat(old, redact.ValuesOf(variables)))))
	}
}

func (n *Node) envOfAllBots(s *fsm.State) (variables []string) {
	for _, bot := range n.o.Bots {
		if b := s.Bot(bot.Name); b != nil {
			variables = append(variables, b.Env.Pairs()...)
		}
	}
	return variables
}
