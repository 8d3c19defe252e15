package backup

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/node/keys"
)

// restoreTimeout bounds a restore once its file has been received.
const restoreTimeout = 10 * time.Minute

// restoreHeadroom is how many entries may be appended while a restore is being prepared: the restored
// state's index is above them all.
const restoreHeadroom = 1 << 20

// RestoreSnapshot implements admin.Backups. The whole file is received and verified before anything
// changes. This node then becomes the leader, which saves sending the file to the current one.
func (k *Keeper) RestoreSnapshot(
	ctx context.Context, from io.Reader, o api.RestoreOptions,
) (api.RestoreResult, error) {
	var none api.RestoreResult
	switch {
	case !k.o.State.Member():
		return none, errs.WithHint(errs.ErrNotInCluster, "create a cluster first: `botnode start --bootstrap`")
	case o.ClusterID != "" && o.ClusterID != k.o.ClusterID():
		return none, errs.WithHint(
			fmt.Errorf("%w: this is cluster %s, not %s", errs.ErrRefused, k.o.ClusterID(), o.ClusterID),
			"check that --http points to the right cluster")
	case !k.o.Node.Voter():
		return none, errs.WithHint(fmt.Errorf("%w: this node is not a voter", errs.ErrRefused),
			"send the restore to a node that is a voter; `botnode node list` shows the voters")
	case !k.restoring.TryLock():
		return none, fmt.Errorf("%w: another restore is in progress", errs.ErrNotReady)
	}
	defer k.restoring.Unlock()
	b, err := k.receive(from)
	if err != nil {
		return none, err
	}
	// A restore must not stop halfway because its client has gone.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), restoreTimeout)
	defer cancel()
	origin := k.FindOrigin(ctx, OriginOf(b.Header))
	term, err := k.o.Node.Lead(ctx)
	if err != nil {
		return none, err
	}
	res, err := k.restore(ctx, b, o, term)
	if err == nil && origin != "" {
		res.OriginAddr = origin
		k.o.Log.Warn("the cluster that the restored backup came from is still running",
			zap.String("code", "origin_answers"),
			zap.String("other_cluster", b.Header.Cluster), zap.String("addr", origin), zap.Bool("held", res.Held != ""))
	}
	return res, err
}

// receive spools a backup to this node's disk and reads it.
func (k *Keeper) receive(from io.Reader) (*Backup, error) {
	f, err := newSpool(k.o.Dir)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	dir := filepath.Dir(f.file.Name())
	switch _, err := io.Copy(uploadWriter(f, func() (uint64, bool) { return freeSpace(dir) }), from); {
	case errors.Is(err, errs.ErrRefused):
		return nil, err
	case err != nil:
		return nil, fmt.Errorf("%w: incomplete upload: %w", errs.ErrBadRequest, err)
	}
	file, err := f.reader()
	if err != nil {
		return nil, err
	}
	b, err := Read(bufio.NewReaderSize(file, 1<<20), k.unseal())
	return b, backupErr(err)
}

// restore replaces the cluster's state, on the leader of a term.
func (k *Keeper) restore(
	ctx context.Context, b *Backup, o api.RestoreOptions, term uint64,
) (api.RestoreResult, error) {
	p, err := k.prepare(b, o)
	if err != nil {
		return api.RestoreResult{}, err
	}
	defer func() { _ = p.file.Close() }()
	withdraw := k.o.Machine.OfferCaches(b.State)
	defer withdraw()
	if err := k.install(ctx, p, term); err != nil {
		return api.RestoreResult{}, err
	}
	k.o.Log.Info("restored", zap.Uint64("generation", p.renewal.Generation), zap.String("held", p.held))
	// Set the cluster up as a new leader does. If this node no longer leads, its successor does that.
	k.o.Node.Establish(term)
	return api.RestoreResult{
		Generation: p.renewal.Generation, ClusterID: p.renewal.ClusterID, FromCluster: b.Header.Cluster,
		BackupIndex: b.Index, Created: b.Header.Created, SessionsKept: o.KeepSessions, Held: p.held,
	}, nil
}

// prepared is a snapshot for raft to restore.
type prepared struct {
	file     *spool
	body     io.Reader // reads file
	size     int64
	index    uint64
	renewal  fsm.Renewal
	standing fsm.Standing // the cluster's keys, tokens and rules when the snapshot was prepared
	held     string       // why its bots are held, or ""
}

// prepare turns a backup into the state that this cluster continues with.
func (k *Keeper) prepare(b *Backup, o api.RestoreOptions) (*prepared, error) {
	r := k.o.Raft
	p := &prepared{
		renewal: fsm.Renewal{
			ClusterID: k.o.ClusterID(), Index: r.LastIndex() + restoreHeadroom, KeepSessions: o.KeepSessions,
		},
	}
	for _, s := range r.Servers() {
		p.renewal.Members = append(p.renewal.Members, s.ID)
	}
	known, all := k.o.Node.KnownRules()
	rules := b.State.Rules
	var removed []string
	var present []fsm.OwnFiles
	k.o.State.View(func(s *fsm.State) {
		p.standing = s.Standing()
		removed = s.RemovedBots()
		present = s.OwnFiles()
		p.renewal.Generation = max(s.Generation, b.State.Generation) + 1
		b.State.Transplant(s) // keep this cluster's certificates
	})
	if err := rulesAllow(rules, p.standing.Rules, known, all); err != nil {
		return nil, err
	}
	if rules > max(p.standing.Rules, k.o.Node.RulesLimit()) {
		err := fmt.Errorf("%w: the backup has a newer data format (rules version %d) than --hold-rules allows",
			errs.ErrRefused, rules)
		return nil, errs.WithHint(err, "use a backup from before the upgrade, or run `botnode upgrade finalize` first")
	}
	k.decideHold(b, o.Hold)
	if err := k.checkTokens(b.State, removed); err != nil {
		return nil, err
	}
	p.held = b.State.BotsHeld
	b.State.Vouch(present)
	c, res := b.State.Renew(b.Index, p.renewal)
	if res.Code != fsm.OK {
		return nil, fmt.Errorf("%w: %s", errs.ErrRefused, res.Msg)
	}
	defer c.Release()
	if isTrial := k.o.HoldBots && p.held != ""; !isTrial {
		if err := k.checkFiles(b.State); err != nil {
			return nil, err
		}
	}
	c.Pack()
	p.index = c.Index()
	f, err := newSpool(k.o.Dir)
	if err != nil {
		return nil, err
	}
	if p.size, err = keys.Sealed(c, k.o.Keys).WriteTo(f); err == nil {
		p.body, err = f.reader()
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	p.file = f
	k.o.Log.Info("restoring a backup",
		zap.Uint64("generation", p.renewal.Generation), zap.Uint64("backup_index", b.Index),
		zap.String("backup_cluster", b.Header.Cluster), zap.Time("backup_created", b.Header.Created))
	return p, nil
}

// checkTokens refuses a restored state that would bring back one of the removed bots without a token. A state from
// before the bot was made does that too, since the leader would make the bot anew. A trial restore, whose bots stay
// held, needs no token.
func (k *Keeper) checkTokens(next *fsm.State, removed []string) error {
	if k.o.HoldBots && next.BotsHeld != "" {
		return nil
	}
	for _, bot := range removed {
		if err := k.o.NeedToken(bot); err != nil && !next.Removed(bot) {
			return err
		}
	}
	return nil
}

// install has Raft replace the state, unless this node has lost the leadership or the cluster has
// changed since the state was prepared.
func (k *Keeper) install(ctx context.Context, p *prepared, term uint64) error {
	r := k.o.Raft
	if leads, ok := r.Established(); !ok || leads != term {
		return fmt.Errorf("%w: this node lost leadership before the restore; nothing was changed", errs.ErrNotReady)
	}
	check := func() (err error) {
		k.o.Machine.View(func(index uint64, s *fsm.State) {
			if s.Standing() != p.standing || index > p.renewal.Index {
				err = errClusterChanged
			}
		})
		return err
	}
	to := consensus.Restoration{Body: p.body, Size: p.size, Index: p.index, Check: check}
	switch err := r.RestoreSnapshot(ctx, to); {
	case errors.Is(err, consensus.ErrNotRestored):
		return fmt.Errorf("%w: nothing was changed: %w", errs.ErrNotReady, err)
	case err != nil:
		return fmt.Errorf("%w: %w", errs.ErrUnknownOutcome, err)
	}
	return nil
}

// errClusterChanged keeps a restore from undoing changes that were committed while it was prepared, and that
// nodes may already have written to their own disks.
var errClusterChanged = errors.New("the cluster's keys, tokens or data format changed during the restore: try again")

// rulesAllow refuses a state with newer rules than those in force, unless every node knows them: a node
// that doesn't would stop.
func rulesAllow(rules, inForce, known uint64, all bool) error {
	switch {
	case rules <= inForce, all && known >= rules:
		return nil
	case !all:
		return errs.WithHint(fmt.Errorf(
			"%w: the backup has a newer data format (rules version %d) than the cluster (%d), "+
				"and a node that is down may not support that format", errs.ErrRefused, rules, inForce),
			"start or remove the nodes that are down")
	}
	return errs.WithHint(
		fmt.Errorf("%w: the backup's data format is rules version %d, but a node supports only version %d",
			errs.ErrRefused, rules, known),
		"upgrade all nodes to the version that wrote the backup, or a newer one")
}

// Finish waits for a restore on this node to end: a node that stops during a restore can't start again.
func (k *Keeper) Finish(ctx context.Context) {
	_ = pause.Until(ctx, k.restoring.TryLock) // never unlocked, so no further restore begins
}
