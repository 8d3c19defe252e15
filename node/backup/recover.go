package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/datakey"
	"github.com/botnode/botnode/internal/storage/durable"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node/keys"
	"github.com/botnode/botnode/trust"
)

// Errors of a recovery.
var (
	// ErrRecovering refuses to start a node on a directory whose recovery was not
	// finished.
	ErrRecovering = errors.New("the recovery of this data directory was interrupted: " +
		"run `botnode recover --data-dir DIR` again")
	// ErrRecovered refuses a second recovery of a directory.
	ErrRecovered = errors.New("this data directory has been recovered already")
)

// recoveryName is the file that a recovery writes first. It stays in the data directory.
const recoveryName = "recovery.json"

// RecoveryRecord is the plan of a recovery, and later its record. It is written before anything changes, so that
// an interrupted recovery resumes with the same plan.
type RecoveryRecord struct {
	Done       bool      `json:"done"`
	OldCluster string    `json:"old_cluster"`
	NewCluster string    `json:"new_cluster"`
	Index      uint64    `json:"index"` // index of the new cluster's first snapshot
	Term       uint64    `json:"term"`
	Generation uint64    `json:"generation"`
	BegunAt    time.Time `json:"begun_at"`
}

func readRecovery(dir string) (f RecoveryRecord, err error) {
	b, err := os.ReadFile(filepath.Join(dir, recoveryName))
	if errors.Is(err, os.ErrNotExist) {
		return f, nil
	}
	if err != nil {
		return f, fmt.Errorf("%s: %w", recoveryName, err)
	}
	if err := json.Unmarshal(b, &f); err != nil {
		return f, fmt.Errorf("%w: %s: %w", store.ErrDamaged, recoveryName, err)
	}
	return f, nil
}

func (p RecoveryRecord) write(dir string) error {
	b, err := json.MarshalIndent(p, "", "  ")
	if err != nil {
		return err
	}
	return durable.WriteFile(dir, recoveryName, append(b, '\n'))
}

// begun reports whether a recovery was begun at all.
func (p RecoveryRecord) begun() bool { return p.NewCluster != "" }

// LoadRecovery reads a data directory's recovery record. It returns ErrRecovering if the recovery is
// unfinished.
func LoadRecovery(dir string) (p RecoveryRecord, err error) {
	if p, err = readRecovery(dir); err == nil && p.begun() && !p.Done {
		err = ErrRecovering
	}
	return p, err
}

// ObsoleteHint returns the advice for a node of the cluster that this one was recovered from, and "" for any
// other cluster.
func (p RecoveryRecord) ObsoleteHint(cluster string) string {
	if !p.begun() || cluster != p.OldCluster {
		return ""
	}
	return fmt.Sprintf("cluster %s lost its quorum and was recovered as %s, so %s; "+
		"start the node with an empty --data-dir, then run `botnode setup` again, or without setup `botnode join`",
		cluster, p.NewCluster, obsoleteText)
}

// obsoleteText is the part of ObsoleteHint by which the node that gets the hint recognizes it, in any version.
const obsoleteText = "this node's data is obsolete"

// SaysObsolete reports whether another node has refused this one with its ObsoleteHint.
func SaysObsolete(refusal error) bool { return strings.Contains(refusal.Error(), obsoleteText) }

// Recovery makes a cluster of one out of a surviving node's data directory after a majority is lost.
// The directory is locked until Close.
type Recovery struct {
	// NodeID and Cluster identify the directory's owner.
	NodeID, Cluster string
	Survey          consensus.Survey
	Generation      uint64
	Counts          fsm.Counts
	Digest          string
	Index           uint64 // index of the last command
	// Resumes is true if an earlier recovery was interrupted.
	Resumes bool

	dir      string
	addr     string
	identity *membership.Identity
	offline  *consensus.Offline
	machine  *fsm.Machine
	keys     *trust.Keychain // nil without TLS
	file     RecoveryRecord
}

// OpenRecovery reads a directory to the end of its log, and changes nothing.
func OpenRecovery(dir string, outside datakey.Outside, log *zap.Logger) (*Recovery, error) {
	r, err := openDirectory(dir, outside, log)
	if err != nil {
		return nil, err
	}
	if err := r.check(); err != nil {
		return r, errors.Join(err, r.Close())
	}
	return r, nil
}

// openDirectory is OpenRecovery for any stopped node's directory.
func openDirectory(dir string, outside datakey.Outside, log *zap.Logger) (_ *Recovery, err error) {
	r := &Recovery{dir: dir}
	if r.identity, err = membership.OpenExisting(dir); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, r.Close())
		}
	}()
	r.NodeID = r.identity.ID()
	r.Cluster = r.identity.ClusterID()
	if r.file, err = readRecovery(dir); err != nil {
		return nil, err
	}
	if r.Cluster == "" {
		return nil, errs.WithHint(errs.ErrNotInCluster,
			"there is nothing to recover: this node never joined a cluster")
	}
	keys, err := trust.OpenKeychain(trust.Directory(dir), r.NodeID)
	if err != nil {
		return nil, err
	}
	if keys.Ready() {
		r.keys = keys
	}
	o := consensus.Options{ID: r.NodeID, Dir: dir, Encrypt: r.identity.DataKey() != "", Logger: log}
	if o.Encrypt {
		if o.Key, err = datakey.Load(dir, r.identity.DataKey(), outside); err != nil {
			return nil, err
		}
	}
	if r.offline, err = consensus.OpenOffline(o); err != nil {
		return nil, err
	}
	if err := r.replay(); err != nil {
		return nil, err
	}
	return r, nil
}

// Close closes the directory.
func (r *Recovery) Close() error {
	var err error
	if r.offline != nil {
		err = r.offline.Close()
	}
	return errors.Join(err, r.identity.Close())
}

func (r *Recovery) replay() error {
	var fatal error
	r.machine = fsm.NewMachine()
	r.machine.OnFatal = func(err error) { fatal = err }
	var err error
	if r.Survey, err = r.offline.Replay(keys.Machine{Machine: r.machine, Keys: r.keys}); err == nil {
		err = fatal
	}
	if err != nil {
		return err
	}
	for _, s := range r.Survey.Servers {
		if s.ID == r.NodeID {
			r.addr = s.Addr
		}
	}
	r.machine.View(func(index uint64, s *fsm.State) {
		r.Index = index
		r.Generation = s.Generation
		r.Counts = s.Counts()
		r.Digest = s.Digest().String()
	})
	return nil
}

// check refuses a directory that needs no recovery, or has had one.
func (r *Recovery) check() error {
	r.Resumes = r.file.begun() && !r.file.Done
	others := 0
	for _, s := range r.Survey.Servers {
		if s.Voter && s.ID != r.NodeID {
			others++
		}
	}
	switch {
	case r.Resumes:
		return nil
	case r.addr == "":
		return fmt.Errorf("%w: node %s can't be recovered: according to its Raft log, it is no longer a cluster member",
			errs.ErrRefused, r.NodeID)
	case r.identity.IsContradicted(): // it can't be started, even if its log names no other voter
		return nil
	case others == 0 && r.file.Done && r.file.NewCluster == r.Cluster:
		err := fmt.Errorf("%w: %w: at %s, cluster %s became cluster %s (the restore counter rose to %d)",
			errs.ErrRefused, ErrRecovered,
			r.file.BegunAt.Format(time.RFC3339), r.file.OldCluster, r.file.NewCluster, r.file.Generation)
		return errs.WithHint(err,
			"start this node, then add the other nodes with `botnode setup`, or without setup with `botnode join`")
	case others == 0:
		return errs.WithHint(fmt.Errorf("%w: node %s is the only voter of its cluster", errs.ErrRefused, r.NodeID),
			"no recovery is needed: just start the node")
	}
	return nil
}

// Result says what a recovery has made.
type Result struct {
	Cluster    string
	Generation uint64
}

// Run makes the cluster. Any step may be interrupted: the next Run resumes. The first step writes the
// plan to disk, and no node starts on the directory until the last step is done. No step begins after
// ctx has ended.
func (r *Recovery) Run(ctx context.Context, keepSessions bool) (Result, error) {
	for _, step := range r.steps(keepSessions) {
		if err := ctx.Err(); err != nil {
			return Result{}, err
		}
		if err := step(); err != nil {
			return Result{}, err
		}
	}
	return Result{Cluster: r.file.NewCluster, Generation: r.file.Generation}, nil
}

func (r *Recovery) steps(keepSessions bool) []func() error {
	return []func() error{
		r.plan,
		func() error { return r.bootstrap(keepSessions) },
		func() error { return r.offline.Discard() },
		r.rekey,
		func() error { return r.identity.Recover(r.file.NewCluster) },
		func() error {
			r.file.Done = true
			return r.file.write(r.dir)
		},
	}
}

// plan writes the recovery's plan, unless it resumes one.
func (r *Recovery) plan() error {
	if r.Resumes {
		return nil
	}
	r.file = RecoveryRecord{
		OldCluster: r.Cluster, NewCluster: membership.NewClusterID(), Generation: r.Generation + 1,
		Index: r.Survey.LastIndex + 1, Term: r.Survey.LastTerm, BegunAt: time.Now().UTC().Truncate(time.Second),
	}
	return r.file.write(r.dir)
}

// rekey reissues this node's certificate for the new cluster. The authority and the secret stay; the
// other nodes' certificates still name the old cluster.
func (r *Recovery) rekey() error {
	if r.keys == nil || r.keys.Holder().ClusterID == r.file.NewCluster {
		return nil
	}
	var a fsm.Authority
	r.machine.View(func(_ uint64, s *fsm.State) { a = s.Trust().Authority() })
	secret, ok := r.keys.Secret(a.Epoch)
	if !ok {
		return fmt.Errorf("can't load version %d of the cluster secret: %w", a.Epoch, trust.ErrNoKey)
	}
	authority, err := trust.OpenAuthority(secret, a.Cert, a.Key)
	if err != nil {
		return err
	}
	return r.keys.Rename(r.file.NewCluster, authority, time.Now())
}

// bootstrap writes the new cluster's first snapshot: the old state, with this node as its only member.
func (r *Recovery) bootstrap(keepSessions bool) error {
	done, err := r.offline.Founded(r.file.Index)
	if err != nil {
		return err
	}
	if !done {
		res := r.machine.Renew(fsm.Renewal{
			ClusterID: r.file.NewCluster, Generation: r.file.Generation, Index: r.Survey.LastIndex,
			Members: []string{r.NodeID}, Alone: true, KeepSessions: keepSessions,
		})
		if res.Code != fsm.OK {
			return fmt.Errorf("%w: %s", errs.ErrRefused, res.Msg)
		}
	}
	c, err := r.machine.Capture()
	if err != nil {
		return err
	}
	defer c.Release()
	return r.offline.Found(keys.Sealed(c, r.keys), r.addr, r.file.Index, r.file.Term)
}
