package dev

import (
	"context"
	"fmt"

	"github.com/botnode/botnode/cli"
	"github.com/botnode/botnode/internal/input/userinput"
	"github.com/botnode/botnode/node"
)

// configured lets a program read its settings from the environment. If a setting is invalid, the returned program fails
// to open, so the node doesn't start.
func (s *session) configured(p cli.Program) node.Program {
	s.finishes = p.Finish != nil
	if p.Configure == nil {
		return p.Program
	}
	if err := p.Configure(userinput.Mapping()); err != nil {
		p.Open = func(context.Context) error { return fmt.Errorf("settings: %w", err) }
	}
	return p.Program
}

// finish stops the node gracefully if the program has functions to run at shutdown. Otherwise finish does nothing,
// because killing the node afterwards is quicker.
func (s *session) finish() error {
	if n := s.lab.Node(nodeID); !s.finishes || n == nil || !n.Registered() {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), s.o.Timeout)
	defer cancel()
	return s.lab.Stop(ctx, nodeID)
}
