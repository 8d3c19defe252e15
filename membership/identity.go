package membership

import (
	"bytes"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/zeebo/xxh3"
)

// The names of the files in the data directory.
const (
	identityFile = "node.json"
	lockFile     = "node.lock"
)

// identityFormat is raised when an old program must not touch the file.
const identityFormat = 1

// maxIDLen keeps memberlist's names and the transport's headers in bounds.
const maxIDLen = 100

// Errors of the data directory. Their text says what to do.
var (
	// ErrDirInUse means that another process holds the directory.
	ErrDirInUse = errors.New("the data directory is in use by another process: " +
		"stop that process, or start this node with another --data-dir")
	// ErrOtherUser means that the process may not write to the directory.
	ErrOtherUser = errors.New("the data directory is owned by another user: " +
		"chown it to the user that runs the node, or start this node with another --data-dir")
	// ErrOtherNode means that the directory is another node's.
	ErrOtherNode = errors.New("the data directory belongs to another node: " +
		"start with that node's --id, or with another --data-dir")
	// ErrOtherCluster means that the directory is in another cluster.
	ErrOtherCluster = errors.New("the data directory belongs to another cluster: " +
		"remove the node from that cluster first, then start it with an empty --data-dir")
	// ErrCorruptIdentity means that node.json can't be read. It is never
	// overwritten: a node that forgot who it was could vote twice.
	ErrCorruptIdentity = errors.New("node.json is damaged or was written by a newer version: " +
		"restore the file from a backup. " +
		"If you can't, remove the node from the cluster and start it with an empty --data-dir")
	// ErrJoining means that a join was begun and may have succeeded.
	ErrJoining = errors.New("this node hasn't finished joining a cluster: " +
		"repeat the earlier `botnode setup` or `botnode join`, or start the node with an empty --data-dir")
	// ErrAlreadyMember means that there is nothing to join or to bootstrap.
	ErrAlreadyMember = errors.New("this node already belongs to a cluster: " +
		"to move it to another cluster, run `botnode leave`, then start it with an empty --data-dir")
	// ErrDiverged is returned for the directory of a node whose state differed from
	// the majority's.
	ErrDiverged = errors.New("this node's state diverged from the majority's: " +
		"keep this --data-dir for a bug report, start the node with an empty one, " +
		"and run `botnode setup` again, or without setup `botnode join`")
	// ErrContradicted is returned for the directory of a node whose leader lacked entries that the node had committed.
	ErrContradicted = errors.New("this node has committed writes that the cluster's leader lacks, and may have " +
		"their last copy. The usual cause is a machine that was restored from an image, or from a copy of its disk")
	// ErrBadID is returned for an id that can't be a node's.
	ErrBadID = errors.New("a node id must be 1 to 100 letters, digits, dots, dashes or underscores: " +
		"choose another --id")
)

// record is what node.json holds.
type record struct {
	Format      int    `json:"format"`
	NodeID      string `json:"node_id"`
	ClusterID   string `json:"cluster_id,omitempty"`      // set once, by Adopt
	Bootstrap   string `json:"bootstrapping,omitempty"`   // Bootstrap's cluster id, until Adopt confirms it
	Joining     string `json:"joining,omitempty"`         // the peer's address; ClusterID and Bootstrap are then empty
	AwaitsVote  bool   `json:"awaits_vote,omitempty"`     // admitted, but not a voter yet
	Incarnation uint64 `json:"incarnation"`               // the highest ever given out
	Diverged    string `json:"diverged,omitempty"`        // why the node must not start any more
	DataKey     string `json:"encrypted_under,omitempty"` // id of the key that log and snapshots need
	ClearLeft   bool   `json:"clear_left,omitempty"`      // some entries or snapshots are still unencrypted
	Sum         string `json:"sum,omitempty"`             // checksum of the other fields
}

// Identity records which node and which cluster a data directory belongs to. Every change is synced to disk before the
// method returns. The directory stays locked until Close.
type Identity struct {
	storage storage
	now     func() time.Time

	mu  sync.Mutex // guards rec, and the storage
	rec record
}

// storage keeps the encoded record.
type storage interface {
	// read returns os.ErrNotExist if nothing was ever written.
	read() ([]byte, error)
	// write makes b durable before it returns.
	write(b []byte) error
	close() error
}

// OpenIdentity locks the directory, creating it if need be, and reads or writes
// its identity file.
func OpenIdentity(dir, id string) (*Identity, error) {
	i, err := openIdentity(dir, id)
	if err != nil {
		return nil, err
	}
	if err := i.checkContradicted(); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", dir, err), i.Close())
	}
	return i, nil
}

// openIdentity is OpenIdentity, but accepts a directory with the mark of MarkContradicted.
func openIdentity(dir, id string) (*Identity, error) {
	if !ValidID(id) {
		return nil, fmt.Errorf("%q: %w", id, ErrBadID)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("data directory: %w", withUser(err))
	}
	lock, err := lockDir(filepath.Join(dir, lockFile))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, withUser(err))
	}
	i := &Identity{storage: &directory{dir: dir, lock: lock}, now: time.Now}
	if err := i.load(id); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", dir, err), lock.Close())
	}
	return i, nil
}

// withUser adds the process's user id to a permission error, since that id is hard to see in a container.
func withUser(err error) error {
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w (running as uid %d): %w", ErrOtherUser, os.Getuid(), err)
	}
	return err
}

// ErrNoIdentity means that no node has ever run on a directory.
var ErrNoIdentity = errors.New("not a node's data directory: pass the correct one with --data-dir")

// OpenExisting is OpenIdentity with the node id that the directory already has. It is for commands that
// start no node, so it accepts a directory with the mark of MarkContradicted.
func OpenExisting(dir string) (*Identity, error) {
	b, err := os.ReadFile(filepath.Join(dir, identityFile))
	if errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", dir, ErrNoIdentity)
	}
	if err != nil {
		return nil, err
	}
	rec, err := decodeRecord(b)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	return openIdentity(dir, rec.NodeID)
}

// IsMissing reports whether a directory has no identity file.
func IsMissing(dir string) bool {
	_, err := os.Lstat(filepath.Join(dir, identityFile))
	return errors.Is(err, os.ErrNotExist)
}

// NodeOf returns the id of the node that a directory belongs to, or "" if the directory is new or unreadable.
func NodeOf(dir string) string {
	b, err := os.ReadFile(filepath.Join(dir, identityFile))
	if err != nil {
		return ""
	}
	rec, _ := decodeRecord(b)
	return rec.NodeID
}

// OpenMemory is OpenIdentity on memory instead of a directory.
func OpenMemory(m *Memory, id string) (*Identity, error) {
	if !ValidID(id) {
		return nil, fmt.Errorf("%q: %w", id, ErrBadID)
	}
	i := &Identity{storage: m, now: time.Now}
	if err := i.load(id); err != nil {
		return i, err
	}
	return i, i.checkContradicted()
}

// ValidID accepts node ids: names that are safe in addresses, paths, labels and URLs.
func ValidID(id string) bool {
	for _, r := range id {
		isLower := r >= 'a' && r <= 'z'
		isUpper := r >= 'A' && r <= 'Z'
		isDigit := r >= '0' && r <= '9'
		allowed := isLower || isUpper || isDigit || r == '.' || r == '-' || r == '_'
		if !allowed {
			return false
		}
	}
	return id != "" && len(id) <= maxIDLen
}

// load reads the stored record and checks that it belongs to the node id. If there is no record, load writes a new one.
func (i *Identity) load(id string) error {
	b, err := i.storage.read()
	if errors.Is(err, os.ErrNotExist) {
		return i.store(record{Format: identityFormat, NodeID: id})
	}
	if err != nil {
		return err
	}
	rec, err := decodeRecord(b)
	if err != nil {
		return err
	}
	if rec.NodeID != id {
		return fmt.Errorf("%w (the directory's node id is %q, this node's is %q)", ErrOtherNode, rec.NodeID, id)
	}
	if rec.Diverged != "" && !strings.HasPrefix(rec.Diverged, contradictedPrefix) {
		return fmt.Errorf("%w (%s)", ErrDiverged, rec.Diverged)
	}
	i.rec = rec
	return nil
}

// MarkDiverged records that the directory's state differs from the cluster's. The directory can't be opened again.
func (i *Identity) MarkDiverged(why string) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	rec := i.rec
	rec.Diverged = why
	return i.store(rec)
}

// contradictedPrefix begins the mark of MarkContradicted. It shares the field of MarkDiverged, so that older versions
// refuse the directory too.
const contradictedPrefix = "contradicted: "

// MarkContradicted records that a leader lacks entries which this node has committed. No node starts on the directory
// until Recover is called.
func (i *Identity) MarkContradicted(why string) error {
	return i.MarkDiverged(contradictedPrefix + why)
}

// IsContradicted reports whether the directory has the mark of MarkContradicted.
func (i *Identity) IsContradicted() bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.checkContradicted() != nil
}

func (i *Identity) checkContradicted() error {
	if why, isMarked := strings.CutPrefix(i.rec.Diverged, contradictedPrefix); isMarked {
		return fmt.Errorf("%w (%s)", ErrContradicted, why)
	}
	return nil
}

func decodeRecord(b []byte) (record, error) {
	var rec record
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields() // detects a damaged field name, and a field that this version would ignore
	if err := d.Decode(&rec); err != nil {
		return record{}, fmt.Errorf("%w: %w", ErrCorruptIdentity, err)
	}
	if rec.Sum != rec.sum() {
		return record{}, fmt.Errorf("%w: checksum mismatch", ErrCorruptIdentity)
	}
	marks := 0
	for _, s := range [...]string{rec.ClusterID, rec.Bootstrap, rec.Joining} {
		if s != "" {
			marks++
		}
	}
	if rec.Format != identityFormat || !ValidID(rec.NodeID) || marks > 1 {
		return record{}, ErrCorruptIdentity
	}
	return rec, nil
}

// sum returns the checksum of all other fields.
func (rec record) sum() string {
	rec.Sum = ""
	b, _ := json.Marshal(rec) // a record always marshals
	s := xxh3.Hash128(b).Bytes()
	return hex.EncodeToString(s[:])
}

// store writes rec to the storage, and makes it the current record once it is durable.
func (i *Identity) store(rec record) error {
	rec.Sum = rec.sum()
	b, err := json.MarshalIndent(rec, "", "  ")
	if err != nil {
		return err
	}
	if err := i.storage.write(append(b, '\n')); err != nil {
		return fmt.Errorf("%s: %w", identityFile, err)
	}
	i.rec = rec
	return nil
}

// Close unlocks the directory.
func (i *Identity) Close() error { return i.storage.close() }

// ID returns the node's id.
func (i *Identity) ID() string {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.rec.NodeID
}

// ClusterID returns the cluster that the node belongs to, "" while none.
func (i *Identity) ClusterID() string {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.rec.ClusterID
}

// Joining returns the address passed to MarkJoining, or "" if the node isn't marked.
func (i *Identity) Joining() string {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.rec.Joining
}

// Pristine reports whether the node belongs to no cluster and has begun nothing.
func (i *Identity) Pristine() bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.rec.ClusterID == "" && i.rec.Joining == "" && i.rec.Bootstrap == ""
}

// NextIncarnation returns the number for this start of the node. The number is higher than any before. It is based on
// the clock, so it is also higher than the numbers that the node had with a directory that was lost.
func (i *Identity) NextIncarnation() (uint64, error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	rec := i.rec
	rec.Incarnation = max(rec.Incarnation+1, uint64(max(0, i.now().UnixMicro())))
	return rec.Incarnation, i.store(rec)
}

// MarkJoining records, before peer is contacted, that this node may be about to join the cluster of peer. Until
// ClearJoining or Adopt, the node can't be bootstrapped. Otherwise two nodes that join each other would each found a
// cluster.
func (i *Identity) MarkJoining(peer string) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.rec.ClusterID != "" || i.rec.Bootstrap != "" {
		return ErrAlreadyMember
	}
	if peer == "" {
		return errors.New("can't join: the address of the node to join is empty")
	}
	rec := i.rec
	rec.Joining = peer
	return i.store(rec)
}

// ClearJoining removes the mark of MarkJoining. Call it only after a definite refusal: if the outcome is unknown, the
// peer's cluster may have admitted this node.
func (i *Identity) ClearJoining() error {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.rec.Joining == "" {
		return nil
	}
	rec := i.rec
	rec.Joining = ""
	return i.store(rec)
}

// Bootstrap chooses and stores the id of a new cluster. The caller then makes this node the cluster's first member, and
// calls Adopt with the id; after a crash in between, Bootstrap returns the same id again. If the node already belongs
// to a cluster, it returns that cluster's id and done.
func (i *Identity) Bootstrap() (clusterID string, done bool, err error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	switch {
	case i.rec.ClusterID != "":
		return i.rec.ClusterID, true, nil
	case i.rec.Joining != "":
		return "", false, fmt.Errorf("%w (%s)", ErrJoining, i.rec.Joining)
	case i.rec.Bootstrap != "":
		return i.rec.Bootstrap, false, nil
	}
	rec := i.rec
	rec.Bootstrap = NewClusterID()
	return rec.Bootstrap, false, i.store(rec)
}

// Adopt makes the node a member of the cluster, for good, and clears the marks of Bootstrap and MarkJoining.
func (i *Identity) Adopt(clusterID string) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	switch {
	case clusterID == "":
		return errors.New("can't join: this node received an empty cluster id")
	case i.rec.ClusterID == clusterID:
		return nil
	case i.rec.ClusterID != "":
		return fmt.Errorf("%w (the directory's cluster is %s, not %s)", ErrOtherCluster, i.rec.ClusterID, clusterID)
	case i.rec.Bootstrap != "" && i.rec.Bootstrap != clusterID:
		return fmt.Errorf("%w (this node created cluster %s, not %s)", ErrOtherCluster, i.rec.Bootstrap, clusterID)
	}
	rec := i.rec
	rec.AwaitsVote = rec.Joining != ""
	rec.ClusterID = clusterID
	rec.Bootstrap = ""
	rec.Joining = ""
	return i.store(rec)
}

// Recover moves the node to a new cluster that was built from the remains of its old one.
func (i *Identity) Recover(clusterID string) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.rec.ClusterID == clusterID {
		return nil
	}
	rec := i.rec
	rec.ClusterID = clusterID
	rec.Bootstrap = ""
	rec.Joining = ""
	rec.AwaitsVote = false
	rec.Diverged = "" // the mark of MarkContradicted
	return i.store(rec)
}

// NewClusterID returns a random cluster id.
func NewClusterID() string {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

// AwaitsVote reports whether the node was admitted to its cluster but isn't a voter yet. A join interrupted at that
// point would leave a node that looks like a member but counts toward no quorum.
func (i *Identity) AwaitsVote() bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.rec.AwaitsVote
}

// Voted notes that the node has become a voter: its join is complete.
func (i *Identity) Voted() error {
	i.mu.Lock()
	defer i.mu.Unlock()
	if !i.rec.AwaitsVote {
		return nil
	}
	rec := i.rec
	rec.AwaitsVote = false
	return i.store(rec)
}
