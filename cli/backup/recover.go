package backup

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"go.uber.org/zap"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/start"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/storage/datakey"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node/backup"
	"github.com/botnode/botnode/node/cluster"
)

func (a backupCommands) recover() *cobra.Command {
	c := &cobra.Command{
		Use: "recover --data-dir DIR", Short: "Rebuild a cluster from one node after permanent loss of quorum",
		Args: terminal.Exactly(),
		Long: "Turn a node's data directory into a new single-node cluster after quorum is permanently lost. " +
			"The node must be stopped.\n\n" +
			"The new cluster has a new ID and all of this node's data. " +
			"Committed writes that never reached this node are lost. " +
			"The new cluster rejects old nodes that come back: " +
			"to reuse one, start it with an empty --data-dir, and run `botnode setup` again, " +
			"or without setup `botnode join`. " +
			"Make sure that the other nodes are really gone: if a majority of them is still running, " +
			"the old cluster continues alongside the new one.\n\n" +
			"If several nodes survive, run this with --dry-run on each, " +
			"and recover the one with the newest Raft log (under \"last entry\", compare the term, then the index).",
		Example: "  botnode recover --data-dir /var/lib/botnode --dry-run\n" +
			"  botnode recover --data-dir /var/lib/botnode",
	}
	dir := c.Flags().String("data-dir", "", "data directory `DIR` of the stopped node (default: the same as for start)")
	c.Flags().String("data-key-file", "",
		"`FILE` with the directory's encryption key, if the node runs with --data-key-file")
	dry := c.Flags().Bool("dry-run", false, "show what would be recovered, without changing anything")
	keep := c.Flags().Bool("keep-sessions", false,
		"resume the stored gateway sessions instead of starting new ones, "+
			"so that Discord replays the missed events that it still has")
	yes := c.Flags().Bool("yes", false, "skip the confirmation prompt")
	c.RunE = func(cmd *cobra.Command, _ []string) (err error) {
		path, err := filepath.Abs(a.Env.DataDir(*dir))
		if err != nil {
			return &terminal.UsageError{Err: err}
		}
		outside, err := a.outsideKeys(cmd)
		if err != nil {
			return err
		}
		r, err := backup.OpenRecovery(path, outside, zap.NewNop())
		if errors.Is(err, membership.ErrNoIdentity) {
			err = cmp.Or(cluster.CheckIdentity(path), err)
		}
		if errors.Is(err, membership.ErrNoIdentity) || errors.Is(err, membership.ErrDirInUse) ||
			errors.Is(err, datakey.ErrNeeded) || errors.Is(err, datakey.ErrWrong) {
			return &terminal.UsageError{Err: err}
		}
		if errors.Is(err, store.ErrDamaged) || errors.Is(err, membership.ErrCorruptIdentity) ||
			errors.Is(err, datakey.ErrLost) {
			return errs.WithHint(&terminal.UsageError{Err: err},
				"run `botnode recover` on another surviving node, or restore a backup into a new cluster")
		}
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, r.Close()) }()
		a.printSurvey(r)
		if *dry {
			return nil
		}
		if !*yes {
			prompt := fmt.Sprintf("\nThis replaces cluster %s with a new cluster whose only node is %s.",
				r.Cluster, r.NodeID)
			if err := a.Confirm(prompt, r.Cluster); err != nil {
				return err
			}
		}
		res, err := r.Run(cmd.Context(), *keep)
		if err != nil {
			return err
		}
		a.Printf("\nrecovered node %s as cluster %s, generation %d (a counter of restores and recoveries)\nnext: "+
			"run `botnode setup` again, with this host and the new ones. Without setup, start this node as before, "+
			"and each other node with an empty --data-dir and `botnode join`\n",
			r.NodeID, res.Cluster, res.Generation)
		return nil
	}
	return c
}

// outsideKeys reads the key file that the flag or, as for start, the environment names.
func (a backupCommands) outsideKeys(cmd *cobra.Command) (datakey.Outside, error) {
	fs := cmd.Flags()
	d := input.FlagDef{Name: "data-key-file"}
	if path, _ := a.Env(d.Env()); !fs.Changed(d.Name) {
		if err := fs.Set(d.Name, path); err != nil {
			return nil, terminal.Usagef("%s: %w", d.Env(), err)
		}
	}
	return start.ReadOutsideKeys(input.Text(fs, d.Name))
}

// printSurvey shows what a directory holds.
func (a backupCommands) printSurvey(r *backup.Recovery) {
	s := r.Survey
	var names []string
	for _, server := range s.Servers {
		names = append(names, server.ID)
	}
	last := fmt.Sprintf("term %d, index %d", s.LastTerm, s.LastIndex)
	if !s.LastAt.IsZero() {
		age := terminal.DurationText(time.Since(s.LastAt))
		last += ", proposed " + s.LastAt.Local().Format(time.DateTime) + " (" + age + " ago)"
	}
	known := max(s.SnapshotIndex, s.CommittedIndex)
	a.PrintFields([][2]any{
		{"node", r.NodeID}, {"cluster", r.Cluster + " of " + strings.Join(names, ", ")},
		{"last entry", last}, {"newest term", fmt.Sprint(s.Term)},
		{"committed", fmt.Sprintf(
			"at least up to index %d; the %d Raft log entries after it may or may not be committed",
			known, s.LastIndex-min(known, s.LastIndex))},
		{"state", fmt.Sprintf("generation %d, index %d, digest %s", r.Generation, r.Index, r.Digest)},
		{"contents", countsText(backupfile.Counts(r.Counts))},
	})
	if r.Resumes {
		a.Printf("an earlier recovery of this directory was interrupted and will be resumed\n")
		return
	}
	a.Printf("\nRecovery keeps all of this data. Committed writes that never reached this node are lost. " +
		"If other nodes survive, recover the one with the newest \"last entry\", " +
		"unless you want to keep the writes of a node that has stopped with log_contradicted.\n")
}
