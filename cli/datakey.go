package cli

import (
	"errors"
	"os"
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
	if _, err := os.Stat(path); err != nil {
		return nil, usagef("--data-key-file: %w: check the path of the key file. "+
			"The value isn't shown, in case you passed the key itself",
			errors.Unwrap(err))
	}
	keys, err := datakey.ReadOutside(path)
	if err != nil {
		return nil, usagef("--data-key-file: %w", err)
	}
	return keys, nil
}

// checkKeyIsOutside refuses a key file that each copy of the data directory would include.
func checkKeyIsOutside(path, dataDir string) error {
	if path == "" || !isInside(path, dataDir) {
		return nil
	}
	return usagef("--data-key-file: %s is inside the data directory %s, so every copy of the directory would include "+
		"the key: move the file elsewhere, ideally to another volume", path, dataDir)
}

// isInside reports whether a path is in a directory. It follows links if both exist.
func isInside(path, dir string) bool {
	path, err := filepath.Abs(path)
	if err != nil {
		return false
	}
	realPath, pathErr := filepath.EvalSymlinks(path)
	if realDir, err := filepath.EvalSymlinks(dir); err == nil && pathErr == nil {
		path = realPath
		dir = realDir
	}
	rel, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rel)
}

// warnOfBackups says if backups inside the data directory undo its encryption: without TLS they are in clear, and with
// TLS their key is in the directory.
func warnOfBackups(o *node.Options, log *zap.Logger) {
	if o.Backup.Dir == "" || len(o.OutsideKeys) == 0 && mayHaveKeys(o) {
		return
	}
	if isInside(o.Backup.Dir, o.DataDir) {
		log.Warn("--backup-dir is inside the data directory, but backups aren't encrypted with that directory's key: "+
			"choose a --backup-dir outside the data directory",
			zap.String("code", "backups_beside_data"), zap.String("dir", o.Backup.Dir))
	}
}
