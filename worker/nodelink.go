package worker

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/worker/link"
)

const (
	// The wait between two attempts to link doubles between these.
	firstRetry, lastRetry = 50 * time.Millisecond, 500 * time.Millisecond
	// connectTimeout bounds an attempt, up to the node's welcome.
	connectTimeout = 5 * time.Second
	// startupTime is how long a node may be unavailable before that is worth a warning.
	startupTime = 10 * time.Second
)

// nodeLink keeps a link to one node.
type nodeLink struct {
	s         *Supervisor
	node      Node
	log       *zap.Logger
	url       string      // where copies reach the node
	forwarder *forwarder  // nil for the supervisor's own node
	refuses   atomic.Bool // the node's last answer has refused the key
}

func newNodeLink(s *Supervisor, n Node) (*nodeLink, error) {
	l := &nodeLink{s: s, node: n, log: s.log, url: "http://" + n.Addr}
	if n.Dial == nil {
		return l, nil
	}
	var err error
	if l.forwarder, err = newForwarder(n.Dial); err != nil {
		return nil, err
	}
	l.log, l.url = s.log.With(zap.String("proxy", n.Addr)), "http://"+l.forwarder.ln.Addr().String()
	return l, nil
}

// run serves one link after the other, until the supervisor leaves.
func (l *nodeLink) run() {
	for {
		conn := l.await(l.s.leaving)
		if conn == nil {
			return
		}
		l.log.Debug("worker supervisor connected to the node")
		newSession(l, conn).run()
		if pause.For(l.s.leaving, firstRetry) != nil {
			return
		}
	}
}

// await connects until it succeeds. It returns nil if ctx ends first.
func (l *nodeLink) await(ctx context.Context) *link.Conn {
	begun, told := time.Now(), ""
	for wait := firstRetry; ; wait = min(2*wait, lastRetry) {
		conn, err := l.connect(ctx)
		status := 0
		if refusal, ok := errors.AsType[*link.RefusedError](err); ok {
			status = refusal.Status
		}
		l.refuses.Store(status == http.StatusUnauthorized || status == http.StatusForbidden)
		if err == nil {
			return conn
		}
		l.s.noteRefusal(err)
		starts := status == http.StatusServiceUnavailable && time.Since(begun) < startupTime
		if why := cause(err); why != told && !starts && ctx.Err() == nil {
			told = why
			l.log.Warn("can't start a worker without a connection to the node; retrying",
				zap.String("code", "worker_link"), zap.Error(err))
		}
		if pause.For(ctx, wait) != nil {
			return nil
		}
	}
}

// cause is an error's text without the local port, which differs at each attempt.
func cause(err error) string {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Err.Error()
	}
	return err.Error()
}

// noteRefusal delivers err if all nodes refuse the key.
func (s *Supervisor) noteRefusal(err error) {
	for _, l := range s.nodes {
		if !l.refuses.Load() {
			return
		}
	}
	select {
	case s.refused <- err:
	default:
	}
}

// connect opens a link, and waits for the node's welcome.
func (l *nodeLink) connect(ctx context.Context) (*link.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	raw, err := l.dial(ctx)
	if err != nil {
		return nil, err
	}
	keep := context.AfterFunc(ctx, func() { _ = raw.Close() })
	conn, err := l.sendHello(raw)
	if !keep() {
		err = fmt.Errorf("the node didn't respond: %w", ctx.Err())
	}
	if err != nil {
		_ = raw.Close()
		return nil, err
	}
	return conn, nil
}

func (l *nodeLink) dial(ctx context.Context) (net.Conn, error) {
	if l.node.Dial != nil {
		return l.node.Dial(ctx)
	}
	return l.s.o.System.DialContext(ctx, "tcp", l.node.Addr)
}

func (l *nodeLink) sendHello(raw net.Conn) (*link.Conn, error) {
	conn, err := link.Open(raw, l.node.Addr, link.PathSupervisor, l.s.o.Key)
	if err != nil {
		return nil, err
	}
	if err := conn.Send(link.Message{Op: link.OpHello, Settings: &l.s.o.Settings}); err != nil {
		return nil, err
	}
	m, err := conn.Receive(0)
	if err == nil && m.Op != link.OpWelcome {
		err = fmt.Errorf("unexpected handshake response %q from the node: %s", m.Op, m.Why)
	}
	return conn, err
}
