package backup

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/setup"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/node/backup"
)

// freshSessions says why a bot is silent for a while after a restore.
const freshSessions = "the shards wait 7 s and then log in to Discord, " +
	"which allows one login every 5 s per rate limit bucket. Run `botnode status --watch` to see the progress"

func (a backupCommands) restore() *cobra.Command {
	c := &cobra.Command{
		Use: "restore NAME|FILE", Short: "Replace the whole cluster's state with a backup",
		Args: terminal.Exactly("NAME|FILE"),
		Long: "Replace the whole cluster's state with a backup of this or another cluster. " +
			"The backup is verified before anything changes. All changes since the backup, and all work in flight, " +
			"are lost. The present state is saved first, in the project's folder, or else in the node's " +
			"--backup-dir, or else beside FILE, so that another restore can undo this one.\n\n" +
			"All shards are reassigned to the nodes. They start new Discord sessions, unless --keep-sessions is set. " +
			"The cluster keeps its ID and members. A restore requires quorum; if quorum is lost, " +
			"see `botnode recover`.",
		Example: "  botnode backup restore state.backup\n  botnode backup restore --yes state.backup",
	}
	keep := c.Flags().Bool("keep-sessions", false,
		"resume the backup's gateway sessions, so that Discord replays the missed events that it still has; "+
			"works only if the backup is at most a few minutes old")
	hold := c.Flags().Bool("hold", false,
		"keep the bots stopped after the restore, until you run botnode unhold; --hold=false starts them (default: "+
			"hold if the backup is for another bot or Discord API address)")
	yes := c.Flags().Bool("yes", false, "skip the confirmation prompt")
	noSave := c.Flags().Bool("no-save", false, "don't save the present state first; the restore can't be undone")
	keyFile := c.Flags().String("key-file", "", KeyFileUsage)
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, args []string) error {
		r := restoration{Sources: NewSources(a.Caller, client, *keyFile), isConfirmed: *yes, skipsSaving: *noSave}
		r.options.KeepSessions = *keep
		if c.Flags().Changed("hold") {
			r.options.Hold = hold
		}
		var err error
		if r.from, err = r.fetch(ctx, args[0]); err != nil {
			return err
		}
		defer r.from.close()
		return r.run(ctx)
	})
}

// restoration is one run of `botnode backup restore`.
type restoration struct {
	*Sources
	from        *fetchedBackup
	options     api.RestoreOptions
	isConfirmed bool // by --yes
	skipsSaving bool // by --no-save
	status      api.Status
}

func (r *restoration) run(ctx context.Context) error {
	if err := r.check(ctx); err != nil {
		return err
	}
	commands := backupCommands{r.Caller}
	if !r.isConfirmed {
		commands.header(r.from.Header, r.from.size)
		r.Printf("\n")
	}
	if err := r.compare(ctx); err != nil {
		return err
	}
	WarnOfErasures(r.Printer, &r.status, r.from.Created)
	if err := r.ask(ctx); err != nil {
		return err
	}
	// The cluster has the keys of its own backups, so those can travel encrypted.
	if r.from.unseal != nil && (r.keyFile != "" || r.from.Cluster != r.status.ClusterID) {
		if err := r.from.decrypt(); err != nil {
			return err
		}
	}
	body, err := r.from.rewound()
	if err != nil {
		return err
	}
	undo, isHere, err := r.savePresent(ctx)
	if err != nil {
		return err
	}
	begun := time.Now()
	res, err := r.client.RestoreSnapshot(ctx, body, r.from.size, r.options)
	if err != nil {
		return err
	}
	commands.printRestored(res, time.Since(begun))
	if undo != "" {
		r.Printf("to undo this restore, run `botnode backup restore %s%s`\n", undo, r.httpFlag())
	}
	if isHere { // or `botnode setup --restore` would take the state that was just replaced for the newest
		if _, err := setup.SaveBackup(ctx, r.client, r.project, api.OccasionRestore); err != nil {
			r.Warnf("the restored state wasn't saved on this computer: %s; `botnode setup` tries again\n",
				terminal.Visible(err.Error()))
		}
	}
	return nil
}

// httpFlag returns what makes another command go to the same node, or "" if it does so anyway.
func (r *restoration) httpFlag() terminal.Painted {
	if !r.Flags().Changed("http") {
		return ""
	}
	return terminal.Visible(" --http " + r.Target.String())
}

// check reads the cluster's status, and refuses a restore that the cluster can't carry out.
func (r *restoration) check(ctx context.Context) (err error) {
	if r.status, err = r.client.Status(ctx, false); err != nil {
		return err
	}
	if r.status.ClusterID == "" {
		return errs.WithHint(errs.ErrNotInCluster, "create a cluster first with `botnode start --bootstrap`")
	}
	r.options.ClusterID = r.status.ClusterID
	return nil
}

// ask has the user confirm the restore, unless --yes has.
func (r *restoration) ask(ctx context.Context) error {
	if r.isConfirmed {
		return nil
	}
	found, _ := r.client.FindOrigin(ctx, backup.OriginOf(r.from.Header)) // it serves only a warning
	backupCommands{r.Caller}.warnOfOrigin(r.from.Cluster, found.Addr,
		"stop that cluster first, or restore with --hold to keep the bots stopped")
	kept := "The present state is saved first."
	if r.skipsSaving {
		kept = "The present state is NOT kept."
	}
	return r.Confirm(fmt.Sprintf("\nThis replaces the state of cluster %s (%s) with the backup above. %s",
		r.status.ClusterID, plural.Of(len(r.status.Nodes), "node"), kept), r.status.ClusterID)
}

// savePresent saves the state that the restore replaces, at the first place that takes it. It returns the backup's name
// or path, or "" with --no-save. isHere says that the backup is in the project's folder.
func (r *restoration) savePresent(ctx context.Context) (name string, isHere bool, err error) {
	if r.skipsSaving {
		return "", false, nil
	}
	if r.isProjectsCluster(r.status.ClusterID) {
		h, err := setup.SaveBackup(ctx, r.client, r.project, api.OccasionBeforeRestore)
		if err == nil {
			name = backupfile.ShortName(h.FileName())
			r.Printf("saved the present state as backup %s, on this computer\n", name)
			return name, true, nil
		}
		r.Warnf("can't save the present state in the project's folder: %s\n", terminal.Visible(err.Error()))
	}
	kept, err := r.client.KeepBackup(ctx, api.OccasionBeforeRestore)
	if err == nil {
		name = backupfile.ShortName(kept.Name)
		r.Printf("saved the present state as backup %s, on node %s\n", name, terminal.Visible(r.status.ID))
		return name, false, nil
	}
	if !errors.Is(err, errs.ErrRefused) { // a node refuses if it has no --backup-dir, or if the bots are held
		r.Warnf("can't save the present state on the node: %s\n", terminal.Visible(err.Error()))
	}
	// A restore raises the index, so the file replaces none that an earlier restore needs.
	name = fmt.Sprintf("before-restore-%s-%d.backup", time.Now().UTC().Format("20060102-150405"), r.status.AppliedIndex)
	name = filepath.Join(filepath.Dir(r.from.name), name)
	if _, _, err := saveBackup(ctx, r.client, name, true); err != nil {
		err = fmt.Errorf("nothing was restored, since the present state can't be saved: %w", err)
		return "", false, errs.WithHint(err,
			"save it elsewhere with `botnode backup save FILE` if you need it, and then restore with --no-save")
	}
	r.Printf("saved the present state as %s\n", terminal.Visible(name))
	return name, false, nil
}
