package start

import (
	"path/filepath"

	"github.com/spf13/pflag"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker/files"
)

// checkFiles refuses the values of --files that are wrong on any machine.
func checkFiles(fs *pflag.FlagSet) error {
	for _, path := range input.List(fs, "files") {
		switch {
		case input.BoolFlag(fs, "standby"):
			return terminal.Usagef("--files and --standby are mutually exclusive: " +
				"only one machine at a time has the files")
		case filepath.Clean(path) == ".", !filepath.IsAbs(path) && !filepath.IsLocal(path):
			return terminal.Usagef("--files: %q %v", path, files.ErrOutside)
		}
	}
	return nil
}

// readFiles reads --files. It returns only usage errors.
func (c *Config) readFiles(fs *pflag.FlagSet, command []string) (err error) {
	c.ownPaths = []string{c.Node.DataDir, c.Node.Backup.Dir, input.Text(fs, "data-key-file")}
	values := input.List(fs, "files")
	switch {
	case len(values) == 0:
		return nil
	case len(command) == 0:
		return terminal.Usagef("--files needs the bot's command, as in --files data -- node bot.js; " +
			"a node without one stores the files anyway")
	case c.workDir == "":
		return terminal.Usagef("--files: the working directory is gone; start botnode in the bot's folder")
	}
	for _, value := range values {
		if files.IsPattern(c.workDir, value) {
			return terminal.Usagef("--files: %v", fileset.PatternError("--files", value))
		}
	}
	c.files, err = files.ParsePaths(c.workDir, values, c.ownPaths...)
	if err != nil {
		return terminal.Usagef("--files: %v", err)
	}
	return nil
}
