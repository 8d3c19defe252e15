package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/backupfile"
	"github.com/botnode/botnode/internal/disk"
	"github.com/botnode/botnode/internal/plural"
	"github.com/botnode/botnode/node/backup"
)

// snapshotCommands save and restore the state of a cluster.
type snapshotCommands struct{ *asker }

func (a snapshotCommands) command() *cobra.Command {
	save := &cobra.Command{
		Use: "save FILE", Short: "Write a backup of the replicated state to a file", Args: exactly("FILE"),
		Long: "Write a backup of the replicated state to a file. It holds what the bot sees on Discord, its key-value store, sessions and configuration, and no token.",
	}
	force := forceFlag(save)
	a.remote(save, 0, func(ctx context.Context, c *admin.Client, args []string) error {
		h, n, err := saveSnapshot(ctx, c, args[0], *force)
		if err != nil {
			return err
		}
		a.printf("%s: %s, index %d\n", args[0], bytesText(uint64(n)), h.Index)
		return nil
	})
	inspect := &cobra.Command{
		Use: "inspect FILE", Short: "Verify a backup and show what is in it", Args: exactly("FILE"),
		Long: "Verify every byte of a backup, and show what is in it. Exit code 2 if it is damaged or no backup. Of an encrypted one without its key, the checksums are verified and the header is shown.",
	}
	keyFile := inspect.Flags().String("key-file", "", keyFileUsage)
	inspect.RunE = func(_ *cobra.Command, args []string) error {
		unseal, err := readBackupKeys(*keyFile)
		if err != nil {
			return err
		}
		return a.inspect(args[0], unseal)
	}
	return group("snapshot", "Backups of the replicated state", nil, save, inspect, a.restore())
}

// saveSnapshot writes a backup to path, which never holds a partial one.
func saveSnapshot(
	ctx context.Context, c *admin.Client, path string, force bool,
) (h backupfile.Header, n int64, err error) {
	err = writeFile(path, force, func(f *os.File) error {
		if n, err = c.SaveSnapshot(ctx, f); err == nil {
			h, err = verified(f) // only the file's checksums show that the download is complete
		}
		return err
	})
	return h, n, err
}

// verified checks the checksums of a backup.
func verified(f io.ReadSeeker) (h backupfile.Header, err error) {
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return h, err
	}
	r, err := backupfile.NewReader(f, nil)
	if err != nil {
		return h, err
	}
	return r.Header, r.Verify()
}

func (a snapshotCommands) inspect(path string, unseal backupfile.Unseal) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	stat, err := f.Stat()
	if err != nil {
		return err
	}
	b, err := backup.Read(bufio.NewReaderSize(f, 1<<20), unseal)
	if errors.Is(err, backupfile.ErrSealed) && unseal == nil {
		h, bad := verified(f)
		if bad != nil {
			return fileError(path, bad)
		}
		a.header(h, stat.Size())
		a.warnf("the payload is encrypted: its checksums hold; what is in it could not be looked at without the key (--key-file)\n")
		return nil
	}
	if err != nil {
		return fileError(path, err)
	}
	a.header(b.Header, stat.Size())
	a.bots(b)
	return nil
}

// fileError reports a bad file as a usage error, since a retry won't help.
func fileError(path string, err error) error { return &usageError{fmt.Errorf("%s: %w", path, err)} }

func (a snapshotCommands) header(h backupfile.Header, size int64) {
	a.facts([][2]any{
		{"cluster", orDash(h.Cluster)},
		{"created", h.Created.Local().Format(time.DateTime) + " (" + durationText(time.Since(h.Created).Truncate(time.Second)) + " ago)"},
		{"by", h.Node + ", botnode " + orDash(h.Version)},
		{"index", fmt.Sprint(h.Index)}, {"term", fmt.Sprint(h.Term)}, {"generation", fmt.Sprint(h.Generation)},
		{"digest", h.Digest}, {"format", fmt.Sprint(backupfile.Format)}, {"encryption", h.Encryption},
		{"size", bytesText(uint64(size))},
		{"holds", countsText(h.Counts)},
	})
}

func countsText(c backupfile.Counts) string {
	return strings.Join([]string{
		plural.Of(c.Bots, "bot"), plural.Of(c.Shards, "shard"), plural.Of(c.Guilds, "guild"),
		plural.Of(c.Keys, "key"), plural.Of(c.Unacked, "unacked event"), plural.Of(c.DeadLetters, "dead letter"),
	}, ", ")
}

func (a snapshotCommands) bots(b *backup.Backup) {
	s := b.State
	t := newTable(a.style, "bot", ">shards", ">guilds", ">keys", ">unacked", ">dead letters", ">last position")
	for _, name := range s.BotNames() {
		bot := s.Bot(name)
		guilds := 0
		for range bot.Cache().Guilds() {
			guilds++
		}
		unacked, _ := bot.Pending()
		t.add(name, fmt.Sprint(len(bot.Shards())), fmt.Sprint(guilds), fmt.Sprint(bot.KeyCount()), fmt.Sprint(unacked), fmt.Sprint(bot.DeadCount()), fmt.Sprint(bot.LastPos))
	}
	a.printf("\n%s\nevery checksum holds; the state has the digest that the header says\n", t)
}

// freshSessions says why a bot is silent for a while after a restore.
const freshSessions = "its shards begin new sessions: for 7 s there is no IDENTIFY, since one of before may have been on its way, and then one every 5 s for each of Discord's keys; `botnode status --watch` shows them come"

func (a snapshotCommands) restore() *cobra.Command {
	c := &cobra.Command{
		Use: "restore FILE", Short: "Replace the state of the whole cluster by a backup", Args: exactly("FILE"),
		Long: "Replace the state of the whole cluster by a backup, of this or of another cluster. The file is verified before anything changes; what has happened since it was made is lost, and so is what is in flight.\n\n" +
			"A new generation begins: all nodes register again, all shards are assigned anew and identify, unless --keep-sessions. The cluster keeps its id and its members. It needs a majority; where that is lost, see `recover`.",
		Example: "  botnode snapshot restore state.backup\n  botnode snapshot restore --yes state.backup",
	}
	keep := c.Flags().Bool("keep-sessions", false, "go on with the gateway sessions in the backup, as when it is minutes old: Discord then replays what it still has")
	hold := c.Flags().Bool("hold", false,
		"hold the bots until botnode release; --hold=false runs them even if the backup "+
			"is of another Discord address or another bot (default: only then they are held)")
	yes := c.Flags().Bool("yes", false, "don't ask")
	keyFile := c.Flags().String("key-file", "", keyFileUsage+"; needed for a backup of another cluster")
	return a.remote(c, 0, func(ctx context.Context, client *admin.Client, args []string) error {
		f, err := os.Open(args[0])
		if err != nil {
			return &usageError{err}
		}
		defer func() { _ = f.Close() }()
		h, err := verified(f)
		if err != nil {
			return fileError(args[0], err)
		}
		if *keyFile != "" {
			opened, err := opened(f, *keyFile)
			if err != nil {
				return fileError(args[0], err)
			}
			defer func() { _ = opened.Close() }()
			f = opened.File
		}
		size, err := f.Seek(0, io.SeekEnd)
		if err == nil {
			_, err = f.Seek(0, io.SeekStart)
		}
		if err != nil {
			return err
		}
		st, err := client.Status(ctx, false)
		if err != nil {
			return err
		}
		if st.ClusterID == "" {
			return admin.WithHint(admin.ErrNotInCluster, "make a cluster first: `botnode start --bootstrap`")
		}
		o := admin.RestoreOptions{ClusterID: st.ClusterID, KeepSessions: *keep}
		if c.Flags().Changed("hold") {
			o.Hold = hold
		}
		if *hold && st.Rules < fsm.RulesHoldBots { // an older node would ignore the parameter
			err := fmt.Errorf("%w: --hold needs rules %d, and the cluster has %d", admin.ErrRefused,
				fsm.RulesHoldBots, st.Rules)
			return admin.WithHint(err, "upgrade all nodes; after --hold-rules, run `botnode upgrade finalize`")
		}
		if !*yes {
			a.header(h, size)
			found, _ := client.FindOrigin(ctx, backup.OriginOf(h)) // an older node can't tell
			a.warnOfOrigin(h.Cluster, found.Addr, "stop it first, or keep this one held (--hold)")
			if err := a.confirm(fmt.Sprintf("\nThis replaces the state of cluster %s (%s) by that.", st.ClusterID, plural.Of(len(st.Nodes), "node")), st.ClusterID); err != nil {
				return err
			}
		}
		begun := time.Now()
		res, err := client.RestoreSnapshot(ctx, f, size, o)
		if err != nil {
			return err
		}
		a.tellRestored(res, time.Since(begun))
		return nil
	})
}

// opened decrypts a backup into a temporary file that disappears when closed. So another cluster's
// key is never sent to this cluster.
func opened(f io.ReadSeeker, keyFile string) (_ *disk.Scratch, err error) {
	unseal, err := readBackupKeys(keyFile)
	if err != nil {
		return nil, err
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return nil, err
	}
	r, err := backupfile.NewReader(f, unseal)
	if err != nil {
		return nil, err
	}
	out, err := disk.NewScratch("", "botnode-restore-*")
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			_ = out.Close()
		}
	}()
	w, err := backupfile.NewWriter(out, r.Header, backupfile.Seal{})
	if err != nil {
		return nil, err
	}
	if _, err := io.Copy(w, r); err != nil {
		return nil, err
	}
	return out, w.Close()
}

// confirm asks the user to type word. It fails without a terminal, where --yes is required.
func (a *asker) confirm(what, word string) error {
	unconfirmed := admin.WithHint(usagef("this is not done without a confirmation"), "--yes, or a terminal to type it at")
	in, ok := a.stdin.(*os.File)
	if !ok || !isTerminal(in) {
		return unconfirmed
	}
	a.printf("%s\nType %s to go on: ", what, word)
	line, err := bufio.NewReader(in).ReadString('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if line == "" {
		return unconfirmed // no user: /dev/null looks like a terminal
	}
	if strings.TrimSpace(line) != word {
		return fmt.Errorf("%w: not confirmed; nothing was changed", admin.ErrRefused)
	}
	return nil
}
