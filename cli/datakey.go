package cli

import (
	"path/filepath"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/datakey"
	"github.com/botnode/botnode/node"
)

// readOutsideKeys reads the file of --data-key-file, "" for none.
func readOutsideKeys(path string) (datakey.Outside, error) {
	if path == "" {
		return nil, nil
	}
	keys, err := datakey.ReadOutside(path)
	if err != nil {
		return nil, usagef("--data-key-file: %w", err)
	}
	return keys, nil
}

// warnOfBackups says if backups inside the data directory undo its encryption: without TLS they are in clear, and with
// TLS their key is in the directory.
func warnOfBackups(o *node.Options, log *zap.Logger) {
	if o.Backup.Dir == "" || len(o.OutsideKeys) == 0 && mayHaveKeys(o) {
		return
	}
	dir, err := filepath.Abs(o.Backup.Dir)
	if err == nil {
		dir, err = filepath.Rel(o.DataDir, dir)
	}
	if err == nil && filepath.IsLocal(dir) {
		log.Warn("--backup-dir is inside the data directory, and its backups can be read without the data key: "+
			"move it elsewhere", zap.String("code", "backups_beside_data"), zap.String("dir", o.Backup.Dir))
	}
}
