// Package backup (not public API) keeps a cluster's state outside of its nodes. It saves backups, by schedule and on
// request, and restores them. When a majority is lost, it makes a new cluster out of a remaining node's
// directory.
package backup

import (
	"context"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/storage/disk"
	"github.com/botnode/botnode/replica"
	"github.com/botnode/botnode/trust"
)

// Options configure a Keeper.
type Options struct {
	ID, Version string // the node's id and version
	Dir         string // state directory, where a restore spools its file; "" for the temporary directory
	ClusterID   func() string
	State       *replica.Replica
	Machine     *fsm.Machine
	Raft        *consensus.Raft
	Keys        *trust.Keychain // nil without TLS between the nodes
	Node        Node
	Schedule    Schedule
	HoldBots    bool // the node was started with --hold-bots
	// NeedToken returns an error if the node would run a bot for which it has no token.
	NeedToken func(bot string) error
	// Saved receives the newest backup (the zero time for none) and the result of the last attempt. May
	// be nil.
	Saved func(last time.Time, bytes int64, err error)
	Log   *zap.Logger
}

// Node is what a restore needs from the node that runs it.
type Node interface {
	// Voter reports whether the node has a vote.
	Voter() bool
	// Lead makes the node the leader, and returns its term once the cluster is set up.
	Lead(ctx context.Context) (term uint64, err error)
	// Establish sets the cluster up, as a new leader does.
	Establish(term uint64) bool
	// KnownRules returns the newest rules that all nodes know, and false while a node is down.
	KnownRules() (rules uint64, all bool)
	// RulesLimit returns the newest rules that no node holds back.
	RulesLimit() uint64
	// Accounts returns a new map of the bots of the node's program, by name.
	Accounts() map[string]Account
	// Addrs returns the cluster addresses of all nodes.
	Addrs() []string
	// BackupNames returns the file names of the cluster's backups on all nodes that answer, with those of Thinned.
	BackupNames(ctx context.Context) []string
	// ClusterAt returns the cluster id of the node at addr.
	ClusterAt(ctx context.Context, addr string, useTLS bool) (string, error)
}

// Keeper saves and restores the backups of a node.
type Keeper struct {
	o         Options
	auto      *saver     // nil without a schedule
	restoring sync.Mutex // held while a backup is restored
}

var (
	_ admin.Backups = (*Keeper)(nil)
	_ admin.Archive = (*Keeper)(nil)
)

// New returns a node's keeper, and makes the folder for its backups.
func New(o Options) (*Keeper, error) {
	k := &Keeper{o: o}
	if o.Schedule.Dir == "" {
		return k, nil
	}
	if err := os.MkdirAll(o.Schedule.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("--backup-dir: %w", err)
	}
	k.auto = &saver{manager: k, o: o.Schedule, spaceOf: disk.SpaceOf, filesSize: k.replicatedSize}
	return k, nil
}

// saveGrace is how long a stopping node waits for a backup that is being saved. The folder may be on a
// network disk that hangs, and the node removes an unfinished file at its next backup.
const saveGrace = 2 * time.Second

// Run saves backups by the schedule until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	if k.auto != nil {
		pause.Abandon(ctx, saveGrace, k.auto.run)
	}
}

// Report returns the status of scheduled backups, or nil if this node has no schedule.
func (k *Keeper) Report() *Report { return k.auto.report() }

// SaveSnapshot implements admin.Backups.
func (k *Keeper) SaveSnapshot(_ context.Context, w io.Writer) error {
	return k.WriteBackup(w, api.OccasionManual)
}

// WriteBackup implements admin.Archive.
func (k *Keeper) WriteBackup(w io.Writer, occasion string) error {
	if k.o.ClusterID() == "" {
		return fmt.Errorf("%w: nothing to back up: this node belongs to no cluster yet", errs.ErrRefused)
	}
	_, err := k.write(w, occasion)
	return err
}

// KeepBackup implements admin.Archive. It removes no old backup, since one of them may be about to be restored.
func (k *Keeper) KeepBackup(ctx context.Context, occasion string) (api.Backup, error) {
	switch {
	case k.o.ClusterID() == "":
		return api.Backup{}, errs.ErrNotInCluster
	case k.auto == nil:
		return api.Backup{}, fmt.Errorf("%w: node %s has no --backup-dir", errs.ErrRefused, k.o.ID)
	case k.o.State.BotsHeld() != "": // a trial restore may have production's folder in its settings
		return api.Backup{}, fmt.Errorf("%w: nothing is saved in --backup-dir while the bots are held", errs.ErrRefused)
	}
	h, err := k.auto.save(occasion)
	if err != nil {
		return api.Backup{}, err
	}
	k.NoteIfPossible(ctx, h.FileName(), fsm.BackupOnNode)
	return api.Backup{
		Name: h.FileName(), CreatedMS: h.Created.UnixMilli(), SizeBytes: k.auto.sizeOf(h.FileName()), Index: h.Index,
		Occasion: occasion, Places: []string{PlaceNode + k.o.ID},
	}, nil
}

// OlderBackupKeys implements admin.Archive.
func (k *Keeper) OlderBackupKeys() (keys []string) {
	if k.o.Keys == nil {
		return nil
	}
	all, inUse := k.o.Keys.Secrets()
	for _, secret := range all {
		if secret.Epoch < inUse {
			keys = append(keys, secret.BackupKey().Text())
		}
	}
	return keys
}

// unseal decrypts with this node's keys.
func (k *Keeper) unseal() backupfile.Unseal {
	if k.o.Keys == nil {
		return nil
	}
	return Unseal(k.o.Keys.BackupKey)
}
