package cli

import (
	"path/filepath"

	"github.com/spf13/pflag"

	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker/files"
)

// checkFiles refuses the values of --files that are wrong on any machine.
func checkFiles(fs *pflag.FlagSet) error {
	for _, path := range list(fs, "files") {
		switch {
		case boolFlag(fs, "standby"):
			return usagef("--files and --standby are mutually exclusive: only one machine at a time has the files")
		case filepath.Clean(path) == ".", !filepath.IsAbs(path) && !filepath.IsLocal(path):
			return usagef("--files: %q %v", path, files.ErrOutside)
		}
	}
	return nil
}

// readFiles reads --files. It returns only usage errors.
func (c *startConfig) readFiles(fs *pflag.FlagSet, command []string) (err error) {
	c.ownPaths = []string{c.node.DataDir, c.node.Backup.Dir, text(fs, "data-key-file")}
	values := list(fs, "files")
	switch {
	case len(values) == 0:
		return nil
	case len(command) == 0:
		return usagef("--files needs the bot's command, as in --files data -- node bot.js; " +
			"a node without one stores the files anyway")
	case c.workDir == "":
		return usagef("--files: the working directory is gone; start botnode in the bot's folder")
	}
	for _, value := range values {
		if files.IsPattern(c.workDir, value) {
			return usagef("--files: %v", fileset.PatternError("--files", value))
		}
	}
	c.files, err = files.ParsePaths(c.workDir, values, c.ownPaths...)
	if err != nil {
		return usagef("--files: %v", err)
	}
	return nil
}
