package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/storage/datakey"
)

// Machine is the replicated state machine.
//
// Apply, Capture and Restore are called on one goroutine, never at the same time.
type Machine interface {
	// Apply applies one committed entry. It must not fail or panic. If the entry was proposed on this node, the Future
	// returns the result. The entry belongs to the log and must not be changed.
	Apply(index uint64, entry []byte) any
	// Capture returns a consistent view of the state. No entry is applied meanwhile, so it must be quick: leave the
	// copying to WriteTo.
	Capture() (Snapshot, error)
	// Restore builds a new state from r, verifies it, and swaps it in. After an error the node must not go on.
	Restore(r io.Reader) error
}

// Snapshot is a captured state. Entries are applied while WriteTo runs. Release is called exactly once, even if WriteTo
// never was.
type Snapshot interface {
	WriteTo(w io.Writer) (int64, error)
	Release()
}

// StreamLayer carries Raft's own streams. Closing it must not close other users of the same port.
type StreamLayer interface {
	net.Listener
	Dial(addr string, timeout time.Duration) (net.Conn, error)
}

// Caller sends one request to the node at addr and waits for its answer.
type Caller interface {
	Call(ctx context.Context, addr string, req []byte) ([]byte, error)
}

// CallerFunc is a function that is a [Caller].
type CallerFunc func(ctx context.Context, addr string, req []byte) ([]byte, error)

// Call calls f.
func (f CallerFunc) Call(ctx context.Context, addr string, req []byte) ([]byte, error) {
	return f(ctx, addr, req)
}

// Metrics receives measurements; its methods are called on hot paths and must not block.
type Metrics interface {
	// StoredLogs is called after each durable append.
	StoredLogs(entries int, bytes int64, took time.Duration)
	// Proposed is called when a local proposal was answered.
	Proposed(took time.Duration, err error)
	// SnapshotTaken is called after a snapshot was attempted.
	SnapshotTaken(took time.Duration, err error)
}

// Timeouts are raft's timers.
type Timeouts struct {
	// Heartbeat is how long a follower waits for its leader before it stands for election.
	Heartbeat time.Duration
	// Election is how long a candidate waits before it tries again. At least Heartbeat.
	Election time.Duration
	// Lease is how long a leader keeps leading without an answer from a quorum. At most Heartbeat.
	Lease time.Duration
	// Commit is how soon an idle leader sends a new commit index (up to twice as long) if the immediate notification
	// was lost. A short timeout costs CPU time constantly.
	Commit time.Duration
	// Pace saves heartbeats. Once a follower has accepted any request, the leader sends it no heartbeat until Pace
	// after it sent that request. With 0 the follower gets all of raft's heartbeats, about seven within the time of
	// Heartbeat.
	Pace time.Duration
	// Silence is how long a follower hears nothing of its leader before it begins a fast election; 0 means never. It
	// should be well below Heartbeat: raft's own timer, which is checked at random times, then remains the fallback.
	Silence time.Duration
}

// Safe returns the default timeouts, which tolerate a busy disk and long garbage collection pauses.
func Safe() Timeouts {
	return Timeouts{
		Heartbeat: time.Second, Election: time.Second, Lease: 500 * time.Millisecond, Commit: 10 * time.Millisecond,
	}
}

// Fast returns timeouts for a quiet network. Shorter ones cause spurious elections on a small machine.
func Fast() Timeouts {
	return Timeouts{
		Heartbeat: 750 * time.Millisecond, Election: 750 * time.Millisecond, Lease: 500 * time.Millisecond,
		Commit: 400 * time.Millisecond, Pace: pause.Beat, Silence: 450 * time.Millisecond,
	}
}

// Options configure a node.
type Options struct {
	// ID is the node's name, which never changes. Addr is where other nodes reach it now.
	ID, Addr string
	// Dir holds the log and the snapshots. Unused with Memory.
	Dir string
	// LogStore selects the store for the log in Dir; "" keeps the current store.
	LogStore store.Kind
	// Key decrypts what is encrypted in Dir; nil if nothing is. With Encrypt, or from the call of Raft.Encrypt on,
	// entries and snapshots are encrypted under it.
	Key     *datakey.Key
	Encrypt bool
	// Layer carries Raft's streams. Close closes it.
	Layer StreamLayer
	// Peer returns the node that opened a connection accepted by Layer, or "" if unknown. Without Peer, a fast election
	// may begin before the dead leader's last messages are read, and fail.
	Peer func(net.Conn) string
	// Machine applies what is committed.
	Machine Machine
	// Caller carries the fast election's reports between voters. Nil turns the fast election off.
	Caller Caller
	// Resolve returns a node's current address according to membership. If Resolve is nil or doesn't know the node, the
	// address in the replicated configuration is used.
	Resolve func(id string) (addr string, ok bool)

	// Timeouts default to Safe.
	Timeouts Timeouts
	// RPCTimeout bounds one Raft request (default 5 s); a large one gets more, as long as its bytes keep moving.
	RPCTimeout time.Duration
	// EstablishTimeout is how long a new leader waits until it has applied all earlier entries (see Raft.Barrier),
	// before it transfers the leadership (default 4 x Timeouts.Election).
	EstablishTimeout time.Duration
	// StoreTimeout is how long one write to the log store may take (default 5 s). If it takes longer, the disk counts
	// as hanging, and Fatal is called as soon as the other nodes are known to get on without this one.
	StoreTimeout time.Duration
	// StallTimeout is how long a leader's proposals may make no progress before it steps down (default 7 s, which is
	// longer than a request or a write may take).
	StallTimeout time.Duration

	// SnapshotBytes is the most new log between two snapshots (default 256 MiB), unless the last snapshot has more than
	// half of that size. A snapshot is due earlier once the new log is four times the size of the last snapshot, and at
	// least 16 MiB.
	//
	// The bound keeps restarts short. A node that starts has to apply all entries above its snapshot, and until then it
	// doesn't help the others to form a majority.
	SnapshotBytes int64
	// Joining reports whether the node has been admitted, and has no vote yet. Nil means never.
	Joining func() bool
	// Effort estimates how many nanoseconds it would take to apply again all entries that Machine has applied. A
	// snapshot is also due when that estimate has grown by two seconds, or by more after a large snapshot. Effort is
	// called on any goroutine, and must not block. It may be nil.
	Effort func() int64
	// Applied is called after each entry that Machine has applied, with the time at which the leader appended it, and
	// with the zero time after Machine has restored a snapshot. It is called on the applying goroutine, and must not
	// block. It may be nil.
	Applied func(at time.Time)
	// TrailingBytes is how much log is kept behind a snapshot (default 128 MiB). A node that receives a snapshot
	// continues from this log, so the log must reach back to the start of the transfer.
	TrailingBytes int64
	// CacheBytes is how much of the newest log is kept in memory (default 4 MiB).
	CacheBytes int64
	// MaxEntryBytes bounds one entry (default 64 MiB). If followers forward entries to the leader, it must not exceed
	// what they can forward (see forward.Overhead). Otherwise a follower would retry forever with an entry that fits
	// the log but not a request.
	MaxEntryBytes int

	// Memory, if set, holds the log and the snapshots in place of Dir: for tests and demonstrations.
	Memory *store.Memory

	// Logger defaults to a silent one.
	Logger *zap.Logger
	// Fatal is called at most once, when the node must not go on: a write failed or hung, or the state couldn't be
	// restored. The caller ends the process. It is called on one of Raft's goroutines and must not call Close.
	Fatal func(error)
	// Metrics may be nil.
	Metrics Metrics

	// WrapStore may replace the parts of the store that was opened, so that a test can slow its writes down.
	WrapStore func(*store.Store)
	// wrapLog wraps the log store, so that tests can make its writes fail or hang.
	wrapLog func(raft.LogStore) raft.LogStore
	// leastLog is the minimum of new log that triggers a snapshot, however small the state is.
	leastLog int64
	// SegmentBytes is the size of a log file, or 0 for the store's default.
	SegmentBytes int
}

var errOptions = errors.New("invalid options")

func (o *Options) openStore(libraries hclog.Logger) (*store.Store, error) {
	if o.Memory != nil {
		return o.Memory.Store(), nil
	}
	return store.Open(store.Options{
		Dir: o.Dir, Log: o.LogStore, SegmentBytes: o.SegmentBytes, Key: o.Key, Encrypt: o.Encrypt,
		Logger: o.Logger, Libraries: libraries,
	})
}

func (o Options) withDefaults() Options {
	if o.Timeouts == (Timeouts{}) {
		o.Timeouts = Safe()
	}
	o.Timeouts.Commit = cmp.Or(o.Timeouts.Commit, 10*time.Millisecond)
	o.RPCTimeout = cmp.Or(o.RPCTimeout, 5*time.Second)
	o.EstablishTimeout = cmp.Or(o.EstablishTimeout, 4*o.Timeouts.Election)
	o.StoreTimeout = cmp.Or(o.StoreTimeout, 5*time.Second)
	o.StallTimeout = cmp.Or(o.StallTimeout, max(o.RPCTimeout, o.StoreTimeout)+2*time.Second)
	o.SnapshotBytes = cmp.Or(o.SnapshotBytes, 256<<20)
	o.TrailingBytes = cmp.Or(o.TrailingBytes, 128<<20)
	o.CacheBytes = cmp.Or(o.CacheBytes, 4<<20)
	o.MaxEntryBytes = cmp.Or(o.MaxEntryBytes, 64<<20)
	o.leastLog = cmp.Or(o.leastLog, 16<<20)
	if o.Applied == nil {
		o.Applied = func(time.Time) {}
	}
	if o.Effort == nil {
		o.Effort = func() int64 { return 0 }
	}
	if o.Logger == nil {
		o.Logger = zap.NewNop()
	}
	if o.Metrics == nil {
		o.Metrics = noMetrics{}
	}
	return o
}

func (o Options) validate() error {
	missing := map[string]bool{
		"ID": o.ID == "", "Addr": o.Addr == "", "Layer": o.Layer == nil, "Machine": o.Machine == nil,
		"Fatal": o.Fatal == nil, "Dir": o.Dir == "" && o.Memory == nil,
	}
	for _, name := range []string{"ID", "Addr", "Layer", "Machine", "Fatal", "Dir"} {
		if missing[name] {
			return fmt.Errorf("%w: %s is required", errOptions, name)
		}
	}
	return nil
}

type noMetrics struct{}

func (noMetrics) StoredLogs(int, int64, time.Duration) {}
func (noMetrics) Proposed(time.Duration, error)        {}
func (noMetrics) SnapshotTaken(time.Duration, error)   {}
