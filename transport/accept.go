package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/network/sockowner"
)

// acceptLoop accepts connections until Close.
func (t *Transport) acceptLoop() {
	for {
		c, err := t.tcp.Accept()
		if err != nil {
			if t.ctx.Err() != nil {
				return
			}
			// The process is most likely out of file descriptors, so wait for some to be closed.
			t.log.Warn("failed to accept a connection on the cluster port",
				zap.String("code", "cluster-accept"), zap.Error(err))
			if pause.For(t.ctx, 50*time.Millisecond) != nil {
				return
			}
			continue
		}
		t.accepted(c)
	}
}

// accepted serves one connection on its own goroutine.
func (t *Transport) accepted(c net.Conn) {
	if t.inbound.Add(1) > maxInbound || !t.track(c) {
		t.inbound.Add(-1)
		_ = c.Close()
		return
	}
	if !t.spawn(func() { t.serveAccepted(c) }) {
		t.drop(c)
	}
}

// drop closes an accepted connection that didn't become a Conn.
func (t *Transport) drop(c net.Conn) {
	t.inbound.Add(-1)
	t.untrack(c)
	_ = c.Close()
}

// serveAccepted does the accepting side's handshake and hands the connection on.
func (t *Transport) serveAccepted(raw net.Conn) {
	conn, k, err := t.handshake(raw)
	if err != nil {
		t.drop(raw)
		t.logRefused(raw, err)
		return
	}
	switch k {
	case kindRaft:
		t.raft.deliver(t.ctx, conn)
	case kindGossip:
		t.gossip.deliver(t.ctx, conn)
	case kindStranger:
		t.serveOnce(conn, t.opts.OnStranger)
	case kindForeign:
		t.serveOnce(conn, func(_ context.Context, _ Peer, _ string, req []byte) []byte { return t.opts.OnForeign(req) })
	default:
		t.serveRPC(conn)
	}
}

// logRefused logs a failed handshake. A refusal is a warning. A connection that merely ended, as after a peer's death
// or a port check, is logged at debug level. A refused peer retries at once, so each refusal is logged only once a
// minute.
func (t *Transport) logRefused(c net.Conn, err error) {
	fields := []zap.Field{zap.Stringer("remote", c.RemoteAddr()), zap.Error(err)}
	cause, refused := errors.AsType[*RefusedError](err)
	if refused && t.refusals.shouldLog("from "+remoteHost(c)+" "+cause.text(), time.Now()) {
		t.log.Warn("cluster connection refused", append(fields, zap.String("code", "cluster-refused"))...)
		return
	}
	t.log.Debug("cluster connection closed during the handshake", fields...)
}

// handshake reads the hello, which is the dialling side's header, checks it, and answers.
func (t *Transport) handshake(raw net.Conn) (*Conn, kind, error) {
	if err := raw.SetDeadline(time.Now().Add(acceptTimeout)); err != nil {
		return nil, 0, err
	}
	host := remoteHost(raw)
	if !t.handshakes.enter(host, maxHandshakes) {
		return nil, 0, errTooManyHandshakes
	}
	defer t.handshakes.leave(host)
	wrapped := t.wrapServer(raw)
	h, err := readHeader(wrapped)
	if err != nil {
		return nil, 0, t.refuseOtherProtocol(raw, err)
	}
	if err := t.checkAccount(raw, sockowner.CheckCaller); err != nil {
		if refused, isOther := errors.AsType[*RefusedError](err); isOther {
			_, _ = raw.Write(t.header(answerRefused, refused.Message).append(nil))
		}
		return nil, 0, err
	}
	release, answer, note := t.answerHello(wrapped, h)
	if _, err := wrapped.Write(t.header(answer, note).append(nil)); err != nil {
		release()
		return nil, 0, err
	}
	if answer != answerOK {
		return nil, 0, &RefusedError{Reason: answer.reason(), Addr: raw.RemoteAddr().String(), Message: note}
	}
	if err := raw.SetDeadline(time.Time{}); err != nil {
		release()
		return nil, 0, err
	}
	conn := t.newConn(wrapped, raw, h, func() {
		t.inbound.Add(-1)
		release()
	})
	return conn, h.kind, nil
}

// newConn returns a Conn whose Close untracks raw and calls release. h is the other end's header.
func (t *Transport) newConn(wrapped, raw net.Conn, h header, release func()) *Conn {
	t.mu.Lock()
	if e, open := t.conns[raw]; open {
		e.cluster = h.cluster
		t.conns[raw] = e
	}
	t.mu.Unlock()
	return &Conn{Conn: wrapped, peer: Peer{ID: h.id, Incarnation: h.incarnation, Addr: h.addr}, release: func() {
		t.untrack(raw)
		release()
	}}
}

// header builds this node's handshake header.
func (t *Transport) header(k kind, note string) header {
	if k > answerOK { // a refusal, whose receiver needs only the reason
		return header{version: protocolVersion, kind: k, note: note}
	}
	self := t.self()
	return header{
		version: protocolVersion, kind: k, incarnation: self.Incarnation,
		cluster: t.opts.ClusterID(), id: self.ID, addr: self.Addr, note: note,
	}
}

// refuseOtherProtocol turns the error of a caller that speaks another protocol into a refusal. On a TLS mismatch it
// also sends the refusal to the caller.
func (t *Transport) refuseOtherProtocol(raw net.Conn, err error) error {
	_, noTLS := errors.AsType[tls.RecordHeaderError](err)
	switch {
	case noTLS || errors.Is(err, errTLS):
		return t.refusePlainly(raw, err)
	case errors.Is(err, errMagic):
		return &RefusedError{Reason: ErrNotPeer, Addr: raw.RemoteAddr().String(), Message: err.Error()}
	}
	return err
}

// answerHello decides how a hello is answered. It checks the certificate before the cluster and the id. release
// unregisters the peer, and is never nil.
func (t *Transport) answerHello(c net.Conn, h header) (release func(), answer kind, note string) {
	release = func() {}
	if h.version == protocolVersion {
		answer, note = t.checkIdentity(c, h)
		if answer != answerOK {
			return release, answer, note
		}
	}
	t.awaitCluster(h)
	answer, note = t.checkHello(h)
	if answer != answerOK || h.kind.outside() {
		return release, answer, note
	}
	registered, answer, note := t.register(h)
	if registered != nil {
		release = registered
	}
	return release, answer, note
}

// joinWait bounds awaitCluster.
const joinWait = time.Second

// awaitCluster gives a joining node time to learn its cluster's id before it answers a member of that cluster. That is
// needed because the leader dials the joining node before its answer to the join has arrived.
func (t *Transport) awaitCluster(h header) {
	known := func() bool { return t.opts.ClusterID() != "" }
	if known() || sameCluster(h.kind, h.cluster, "") || t.opts.Joining == nil || !t.opts.Joining() {
		return
	}
	ctx, cancel := context.WithTimeout(t.ctx, joinWait)
	defer cancel()
	_ = pause.Until(ctx, known) // if the cluster is still unknown afterwards, the hello is refused
}

// checkHello checks a hello without looking at other connections.
func (t *Transport) checkHello(h header) (kind, string) {
	mine := t.opts.ClusterID()
	switch {
	case h.version != protocolVersion:
		return answerVersion, fmt.Sprintf(
			"%s uses protocol version %d, the connecting node uses %d: upgrade the older node",
			t.opts.ID, protocolVersion, h.version)
	case h.kind == kindStranger && t.opts.OnStranger == nil:
		return answerRefused, t.opts.ID + " doesn't use TLS between nodes: omit the join token"
	case h.kind < kindRPC || h.kind > kindForeign, h.kind == kindForeign && t.opts.OnForeign == nil:
		return answerRefused, fmt.Sprintf("node %s doesn't accept %s", t.opts.ID, h.kind)
	case h.id == "":
		return answerRefused, "the connecting node sent an empty node id"
	case !sameCluster(h.kind, h.cluster, mine):
		if t.opts.Former != nil {
			if became := t.opts.Former(h.cluster); became != "" {
				return answerCluster, became
			}
		}
		return answerCluster, fmt.Sprintf("%s belongs to %s, but the connecting node %s belongs to %s",
			t.opts.ID, clusterName(mine), h.id, clusterName(h.cluster))
	case h.id == t.opts.ID && h.incarnation != t.opts.Incarnation:
		return answerDuplicate, fmt.Sprintf("%s at %s already uses the id %q: start the other node with another --id",
			t.opts.ID, t.addr, h.id)
	}
	return answerOK, ""
}

// sameCluster reports whether nodes of the clusters a and b may have a connection of a kind. A node without a cluster
// may send and receive requests, or else it could never join. Raft and gossip are for members only, so that a node
// whose directory was wiped isn't sent the log at its old address.
func sameCluster(k kind, a, b string) bool {
	forRequests := k == kindRPC || k == kindStranger
	eitherHasNoCluster := a == "" || b == ""
	if forRequests && eitherHasNoCluster {
		return true
	}
	return a == b || k == kindForeign
}

func clusterName(id string) string {
	if id == "" {
		return "no cluster"
	}
	return "cluster " + id
}

// register checks a hello against the open connections, and records the peer. If an older incarnation (an earlier
// process) of the node is connected from another address, register probes that process. If it is still alive, two
// processes share the id, and the hello is refused.
func (t *Transport) register(h header) (func(), kind, string) {
	p := Peer{ID: h.id, Incarnation: h.incarnation, Addr: h.addr}
	release, known, v := t.peers.admit(p, false)
	if v == doubtful {
		ctx, cancel := context.WithTimeout(t.ctx, 500*time.Millisecond)
		defer cancel()
		if found, err := t.Probe(ctx, known.Addr); err == nil && found == known {
			return nil, answerDuplicate, fmt.Sprintf(
				"node %q is already running at %s: start one of the two with another --id",
				h.id, known.Addr)
		}
		release, known, v = t.peers.admit(p, true)
	}
	if v == stale {
		return nil, answerStale, fmt.Sprintf(
			"node %q has restarted and now runs at %s (start #%d); "+
				"this connection comes from its old process (start #%d)",
			h.id, known.Addr, known.Incarnation, p.Incarnation)
	}
	t.skipBackoff(p)
	return release, answerOK, ""
}
