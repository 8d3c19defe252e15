package membership

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/memberlist"
	"go.uber.org/zap"
)

// delegate is Membership with the callbacks that the gossip library, memberlist, calls. memberlist holds its own lock
// while it calls most of them, so none of them may call memberlist back.
type delegate Membership

var (
	_ memberlist.Delegate         = (*delegate)(nil)
	_ memberlist.EventDelegate    = (*delegate)(nil)
	_ memberlist.AliveDelegate    = (*delegate)(nil)
	_ memberlist.PingDelegate     = (*delegate)(nil)
	_ memberlist.ConflictDelegate = (*delegate)(nil)
)

// NodeMeta returns this node's encoded metadata.
func (d *delegate) NodeMeta(int) []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.encoded
}

// NotifyAlive rejects a node whose metadata is malformed or doesn't match its name.
func (d *delegate) NotifyAlive(n *memberlist.Node) error {
	meta, err := decodeMeta(n.Meta)
	if err != nil {
		return err
	}
	if meta.name() != n.Name {
		return fmt.Errorf("%w: a node announces itself as %q, but its metadata says %q",
			errMetaSyntax, n.Name, meta.name())
	}
	return nil
}

// NotifyJoin records a node that came, or came back.
func (d *delegate) NotifyJoin(n *memberlist.Node) { d.NotifyUpdate(n) }

// NotifyUpdate records changed metadata.
func (d *delegate) NotifyUpdate(n *memberlist.Node) {
	meta, err := decodeMeta(n.Meta)
	if err != nil {
		return // NotifyAlive refused it
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, c := range d.table.alive(meta, time.Now()) {
		d.checkLocked(c)
	}
	(*Membership)(d).signal()
}

// NotifyLeave records a node that died or left.
func (d *delegate) NotifyLeave(n *memberlist.Node) {
	if id, incarnation, ok := splitName(n.Name); ok {
		(*Membership)(d).gone(id, incarnation)
	}
}

// suspected records a probe without an answer.
func (d *delegate) suspected(name string) { d.probed(name, true) }

// NotifyPingComplete records a probe with an answer.
func (d *delegate) NotifyPingComplete(n *memberlist.Node, _ time.Duration, _ []byte) {
	d.probed(n.Name, false)
}

// probed records the outcome of a probe of the member with a memberlist name.
func (d *delegate) probed(name string, failed bool) {
	id, incarnation, ok := splitName(name)
	if !ok {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.table.suspect(id, incarnation, failed, time.Now()) {
		(*Membership)(d).signal()
	}
}

// NotifyConflict is called when two processes have the same id and the same incarnation. That can only mean that a data
// directory was copied, and both copies were started within the same microsecond. It is reported like any other
// conflict.
func (d *delegate) NotifyConflict(existing, other *memberlist.Node) {
	a, errA := decodeMeta(existing.Meta)
	b, errB := decodeMeta(other.Meta)
	if errA != nil || errB != nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.checkLocked(Conflict{ID: a.ID, Older: a, Newer: b})
}

// AckPayload is unused.
func (d *delegate) AckPayload() []byte { return nil }

// NotifyMsg is unused: gossip carries only Meta.
func (d *delegate) NotifyMsg([]byte) {}

// GetBroadcasts is unused.
func (d *delegate) GetBroadcasts(int, int) [][]byte { return nil }

// LocalState is unused.
func (d *delegate) LocalState(bool) []byte { return nil }

// MergeRemoteState is unused.
func (d *delegate) MergeRemoteState([]byte, bool) {}

// checkLocked starts a check of whether both processes of a conflict are alive, unless such a check is running or has
// already reported them. The caller holds d.mu.
func (d *delegate) checkLocked(c Conflict) {
	key := pair{id: c.ID, older: c.Older.Incarnation, newer: c.Newer.Incarnation}
	if d.o.Probe == nil || d.closed || d.ctx.Err() != nil || d.checked[key] {
		return
	}
	d.checked[key] = true
	d.wg.Go(func() { (*Membership)(d).check(key, c) })
}

// check probes both processes of a conflict, and reports the conflict if both answer. If the older process doesn't
// answer as itself, it is marked as gone without waiting for gossip to notice.
func (m *Membership) check(key pair, c Conflict) {
	if !m.answers(c.Older) {
		m.gone(c.ID, c.Older.Incarnation)
		m.uncheck(key)
		return
	}
	if !m.answers(c.Newer) {
		m.uncheck(key)
		return
	}
	m.o.Logger.Warn("duplicate node id", zap.String("code", "duplicate-id"), zap.String("id", c.ID),
		zap.String("older", c.Older.ClusterAddr), zap.String("newer", c.Newer.ClusterAddr))
	if m.o.OnConflict != nil {
		m.o.OnConflict(c)
	}
}

func (m *Membership) uncheck(key pair) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.checked, key)
}

// answers reports whether the process that x describes lives.
func (m *Membership) answers(x Meta) bool {
	if x.name() == m.o.Meta.name() {
		return true
	}
	ctx, cancel := context.WithTimeout(m.ctx, time.Second)
	defer cancel()
	// The error is ignored: a process that is refused is alive, too.
	id, incarnation, _ := m.o.Probe(ctx, x.ClusterAddr)
	return id == x.ID && incarnation == x.Incarnation
}

func (m *Membership) gone(id string, incarnation uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.table.gone(id, incarnation, time.Now())
	m.signal()
}
