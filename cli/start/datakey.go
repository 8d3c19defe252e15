package start

import (
	"errors"
	"os"
	"path/filepath"

	"go.uber.org/zap"

	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/storage/datakey"
	"github.com/botnode/botnode/node"
)

// ReadOutsideKeys reads the file of --data-key-file, "" for none.
func ReadOutsideKeys(path string) (datakey.Outside, error) {
	if path == "" {
		return nil, nil
	}
	if _, err := os.Stat(path); err != nil {
		return nil, terminal.Usagef("--data-key-file: %w: check the path of the key file. "+
			"The value isn't shown, in case you passed the key itself",
			errors.Unwrap(err))
	}
	keys, err := datakey.ReadOutside(path)
	if err != nil {
		return nil, terminal.Usagef("--data-key-file: %w", err)
	}
	return keys, nil
}

// checkKeyIsOutside refuses a key file inside the data directory, because every copy of the directory would then
// include its own key.
func checkKeyIsOutside(path, dataDir string) error {
	if path == "" || !isInside(path, dataDir) {
		return nil
	}
	return terminal.Usagef("--data-key-file: %s is inside the data directory %s, "+
		"so every copy of the directory would include "+
		"the key: move the file elsewhere, ideally to another volume", path, dataDir)
}

// isInside reports whether path is inside dir. Symbolic links are resolved if both path and dir exist.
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

// warnOfBackups warns if backups are stored inside the data directory in a way that defeats the directory's encryption.
// Without TLS, backups aren't encrypted. With TLS they are, but their key is also in the directory, which matters if
// --data-key-file is meant to keep all keys outside.
func warnOfBackups(o *node.Options, log *zap.Logger) {
	if o.Backup.Dir == "" {
		return
	}
	if len(o.OutsideKeys) == 0 && mayHaveKeys(o) {
		return // the backups are protected as well as the rest of the directory
	}
	if isInside(o.Backup.Dir, o.DataDir) {
		log.Warn("--backup-dir is inside the data directory, but backups aren't encrypted with that directory's key: "+
			"choose a --backup-dir outside the data directory",
			zap.String("code", "backups_beside_data"), zap.String("dir", o.Backup.Dir))
	}
}
