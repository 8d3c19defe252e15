package dev

import (
	"context"
	"fmt"

	"github.com/botnode/botnode/cli"
	"github.com/botnode/botnode/node"
)

// configured has a program read its settings from the environment. A wrong one keeps the node from starting.
func (s *session) configured(p cli.Program) node.Program {
	s.finishes = p.Finish != nil
	if p.Configure == nil {
		return p.Program
	}
	if err := p.Configure(nil); err != nil {
		p.Open = func(context.Context) error { return fmt.Errorf("settings: %w", err) }
	}
	return p.Program
}

// finish stops the node in order if the program has functions for that. Otherwise a kill is quicker.
func (s *session) finish() error {
	if n := s.lab.Node(nodeID); !s.finishes || n == nil || !n.Registered() {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), s.o.Timeout)
	defer cancel()
	return s.lab.Stop(ctx, nodeID)
}
