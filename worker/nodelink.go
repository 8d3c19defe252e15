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

	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/worker/link"
)

const (
	// The wait between two attempts to connect doubles from firstRetry up to lastRetry.
	firstRetry = 50 * time.Millisecond
	lastRetry  = 500 * time.Millisecond
	// connectTimeout bounds one attempt to connect, up to the node's welcome message.
	connectTimeout = 5 * time.Second
	// startupTime is how long a node may be unavailable before that is worth a warning.
	startupTime = 10 * time.Second
)

// nodeLink keeps the supervisor connected to one node. The connection is called a link: the node sends its orders to
// start and stop copies of the worker's program over it. When a link ends, nodeLink opens the next one.
type nodeLink struct {
	s         *Supervisor
	node      Node
	log       *zap.Logger
	url       string      // where copies reach the node
	forwarder *forwarder  // nil for the supervisor's own node
	refuses   atomic.Bool // the node's last answer has refused the supervisor's key
	// inForce are the supervisor's settings as the node has last told them. It is never nil.
	inForce atomic.Pointer[link.Settings]
}

func newNodeLink(s *Supervisor, n Node) (*nodeLink, error) {
	l := &nodeLink{s: s, node: n, log: s.log, url: "http://" + n.Addr}
	l.inForce.Store(&s.o.Settings)
	if n.Dial == nil {
		return l, nil
	}
	var err error
	if l.forwarder, err = newForwarder(n.Dial); err != nil {
		return nil, err
	}
	l.log = s.log.With(zap.String("proxy", n.Addr))
	l.url = "http://" + l.forwarder.ln.Addr().String()
	return l, nil
}

// run opens a link, obeys the node until that link ends, and opens the next. It returns when the supervisor leaves.
func (l *nodeLink) run() {
	for {
		conn := l.await(l.s.leaving)
		if conn == nil {
			return
		}
		l.log.Debug("worker supervisor connected to the node")
		l.inForce.Store(&l.s.o.Settings) // on a new link, the node says only what differs from the hello
		newSession(l, conn).run()
		if pause.For(l.s.leaving, firstRetry) != nil {
			return
		}
	}
}

// await tries to connect until it succeeds, and logs each new reason for a failure once. It returns nil if ctx ends
// first.
func (l *nodeLink) await(ctx context.Context) *link.Conn {
	begun := time.Now()
	loggedCause := ""
	for wait := firstRetry; ; wait = min(2*wait, lastRetry) {
		conn, err := l.connect(ctx, link.PathSupervisor, l.s.o.Key)
		status := 0
		if refusal, ok := errors.AsType[*link.RefusedError](err); ok {
			status = refusal.Status
		}
		l.refuses.Store(status == http.StatusUnauthorized || status == http.StatusForbidden)
		if err == nil {
			return conn
		}
		l.s.noteRefusal(err)
		nodeIsStarting := status == http.StatusServiceUnavailable && time.Since(begun) < startupTime
		if why := cause(err); why != loggedCause && !nodeIsStarting && ctx.Err() == nil {
			loggedCause = why
			l.log.Warn("can't start a worker without a connection to the node; retrying",
				zap.String("code", "worker_link"), zap.Error(err))
		}
		if pause.For(ctx, wait) != nil {
			return nil
		}
	}
}

// cause returns an error's text without the local port, which differs at each attempt.
func cause(err error) string {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Err.Error()
	}
	return err.Error()
}

// noteRefusal delivers err on the channel of Refused if all nodes refuse the supervisor's key.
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

// connect opens a link at a path with a key, and waits for the node's welcome.
func (l *nodeLink) connect(ctx context.Context, path, key string) (*link.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	raw, err := l.dial(ctx)
	if err != nil {
		return nil, err
	}
	stopWatching := context.AfterFunc(ctx, func() { _ = raw.Close() })
	conn, err := l.sendHello(raw, path, key)
	if closedByContext := !stopWatching(); closedByContext {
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

// sendHello upgrades a connection to a link, sends the supervisor's settings, and reads the node's welcome.
func (l *nodeLink) sendHello(raw net.Conn, path, key string) (*link.Conn, error) {
	conn, err := link.Open(raw, l.node.Addr, path, key)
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
