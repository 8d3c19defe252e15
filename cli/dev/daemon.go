package dev

import (
	"errors"
	"fmt"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/node/daemon"
	"github.com/botnode/botnode/proxy"
)

// openPorts binds the proxy's port if it is wanted, and the console's for a person.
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

// openDaemon starts what serves around the node: the proxy and the console if they have ports, and the worker.
func (s *session) openDaemon() (err error) {
	o := daemon.Options{
		Proxy:  proxy.Options{Listener: s.proxyPort.listener(), Logger: s.logger()},
		Worker: s.workerOptions(),
	}
	if s.consolePort != nil {
		o.Admin = &admin.ServerOptions{Listener: s.consolePort.listener()}
	}
	if s.daemon, err = daemon.New(s.lab.Node(nodeID), o); err != nil {
		return err
	}
	return s.daemon.Start()
}

// close lets the worker end in order, and then ends everything.
func (s *session) close() {
	var err error
	if s.daemon != nil {
		s.daemon.Hurry()
		s.daemon.Leave()
		err = s.daemon.Close()
	}
	if err := errors.Join(err, s.finish(), s.lab.Close(), s.proxyPort.close(), s.consolePort.close()); err != nil {
		_, _ = fmt.Fprintf(s.o.Stderr, "stopping: %v\n", err)
	}
}
