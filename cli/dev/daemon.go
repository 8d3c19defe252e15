package dev

import (
	"errors"
	"fmt"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/node/daemon"
	"github.com/botnode/botnode/proxy"
)

// openDaemon starts what serves around the node: the proxy and the console at their addresses, unless these are "",
// and the worker.
func (s *session) openDaemon(proxyAddr, consoleAddr string) error {
	o := daemon.Options{Proxy: proxy.Options{Logger: s.logger()}, Worker: s.workerOptions()}
	if consoleAddr != "" {
		o.Admin = &admin.ServerOptions{Addr: consoleAddr}
	}
	var err error
	if proxyAddr != "" {
		if o.Proxy.Listener, err = listen(proxyAddr); err != nil {
			return err
		}
	}
	if s.daemon, err = daemon.New(s.lab.Node(nodeID), o); err == nil {
		return s.daemon.Start()
	}
	if o.Proxy.Listener != nil {
		err = errors.Join(err, o.Proxy.Listener.Close())
	}
	return err
}

// close lets the worker end in order, and then ends everything.
func (s *session) close() {
	var err error
	if s.daemon != nil {
		s.daemon.Hurry()
		s.daemon.Leave()
		err = s.daemon.Close()
	}
	if err := errors.Join(err, s.finish(), s.lab.Close()); err != nil {
		_, _ = fmt.Fprintf(s.o.Stderr, "stopping: %v\n", err)
	}
}
