package dev

import (
	"errors"
	"fmt"

	"github.com/botnode/botnode/internal/process"
)

// openPorts binds the proxy's port if a proxy was asked for, and the console's port if the session is interactive.
func (s *session) openPorts() (err error) {
	if s.o.Proxy != "" {
		if s.proxyPort, err = listen(s.o.Proxy); err != nil {
			return err
		}
	}
	if s.o.Prompt {
		s.consolePort, err = listen("127.0.0.1:0")
	}
	return err
}

// servers returns what runs beside the node: the proxy and the console if they have ports, and the worker.
func (s *session) servers(string) process.Options {
	return process.Options{
		Admin:  process.Endpoint{Listener: s.consolePort.listener()},
		Proxy:  process.Endpoint{Listener: s.proxyPort.listener()},
		Worker: s.workerOptions(),
	}
}

// close stops the worker gracefully, and then stops the node, the simulated Discord and the ports.
func (s *session) close() {
	if p := s.lab.Process(nodeID); p != nil {
		p.Hurry()
		p.Drain()
		_ = p.CloseServers() // the lab reports its errors
	}
	if err := errors.Join(s.finish(), s.lab.Close(), s.proxyPort.close(), s.consolePort.close()); err != nil {
		_, _ = fmt.Fprintf(s.o.Stderr, "stopping: %v\n", err)
	}
}
