package dev

import (
	"context"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/admin/console"
)

// openConsole serves the node's console at an address.
func (s *session) openConsole(addr string) error {
	n := s.lab.Node(nodeID)
	var err error
	s.console, err = admin.NewServer(admin.ServerOptions{
		Addr: addr, Backend: n.Admin(), Root: console.Handler(), Overview: n.Overview, Sealer: n, Logger: s.logger(),
	})
	if err == nil {
		s.console.Start()
	}
	return err
}

// closeConsole disconnects open pages; they reconnect when the console is back.
func (s *session) closeConsole() error {
	if s.console == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	err := s.console.Stop(ctx)
	s.console = nil
	return err
}
