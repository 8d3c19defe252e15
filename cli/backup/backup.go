package backup

import (
	"context"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/storage/disk"
)

// backupCommands save and restore the state of a cluster.
type backupCommands struct{ *remote.Caller }

func (a backupCommands) command() *cobra.Command {
	save := &cobra.Command{
		Use: "save FILE", Short: "Write a backup of the replicated state to a file", Args: terminal.Exactly("FILE"),
		Long: "Write a backup of the replicated state to a file. It contains the bot's data from Discord, " +
			"its key-value store, sessions and configuration, but not its Discord token. " +
			"The file is encrypted only if the cluster uses TLS. " +
			"Otherwise, anyone who has the file can read it.",
	}
	force := terminal.ForceFlag(save)
	asJSON := save.Flags().Bool("json", false, "print JSON")
	a.Remote(save, 0, func(ctx context.Context, c *api.Client, args []string) error {
		h, n, err := saveBackup(ctx, c, args[0], *force)
		if err != nil {
			return err
		}
		remote.WarnOfStaleFiles(a.Printer, h)
		noteDownload(ctx, a.Caller, c, h)
		if *asJSON {
			return a.PrintJSON(backupFile{Header: h, Format: backupfile.Format, SizeBytes: n})
		}
		a.Printf("%s: %s, index %d\n", args[0], terminal.BytesText(uint64(n)), h.Index)
		return nil
	})
	name := "backup"
	aliases := []string{"snapshot"}
	if a.BackupTaken {
		name = "snapshot"
		aliases = nil
	}
	return terminal.Group(name, "Save, list and restore backups", aliases, save, a.list(), a.get(), a.inspect(),
		a.restore())
}

// saveBackup downloads a backup to path. The file appears there only when it is complete and verified.
func saveBackup(
	ctx context.Context, c *api.Client, path string, force bool,
) (h backupfile.Header, n int64, err error) {
	err = terminal.WriteFile(path, force, func(f *os.File) error {
		if n, err = c.SaveSnapshot(ctx, f); err == nil {
			h, err = backupfile.Verify(f) // only the file's checksums show that the download is complete
		}
		return err
	})
	return h, n, err
}

// DecryptToTemp decrypts a backup into a temporary file that disappears when it is closed. The backup is decrypted here
// and not by the node, so that the key of another cluster is never sent to this cluster.
func DecryptToTemp(f io.ReadSeeker, keyFile string) (*disk.Scratch, error) {
	unseal, err := readBackupKeys(keyFile)
	if err != nil {
		return nil, err
	}
	return unsealToTemp(f, unseal)
}

func unsealToTemp(f io.ReadSeeker, unseal backupfile.Unseal) (_ *disk.Scratch, err error) {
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
