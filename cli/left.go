package cli

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/durable"
	"github.com/botnode/botnode/node"
)

// leftFile marks the data directory of a node that has left its cluster with --rejoin=false. A container's
// engine starts such a node again at once, and --join would undo the leave.
const leftFile = "left"

// markLeft writes leftFile.
func markLeft(dir string) error { return durable.WriteFile(dir, leftFile, nil) }

// stayOut keeps a node that has left from joining or founding a cluster by its flags. The mark goes once
// the node is a member again, or may rejoin.
func stayOut(o *node.Options, rejoin bool, log *zap.Logger) error {
	path := filepath.Join(o.DataDir, leftFile)
	_, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case rejoin || member(o.DataDir):
		return os.Remove(path)
	}
	log.Info("this node has left its cluster, and stays out until `botnode join`: stop it, " +
		"or take it out of its supervisor")
	o.Bootstrap, o.BootstrapExpect, o.Join = false, 0, nil
	return nil
}
