package start

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/storage/durable"
	"github.com/botnode/botnode/node"
)

// leftFile marks the data directory of a node that has left its cluster with --rejoin=false. Without the mark, a
// container engine would restart the node at once, and --join would make the node a member again.
const leftFile = "left"

// markLeft writes leftFile.
func markLeft(dir string) error { return durable.WriteFile(dir, leftFile, nil) }

// preventRejoin keeps a node that has left from joining or founding a cluster because of its flags. It removes leftFile
// once the node is a member again, or if rejoin is set.
func preventRejoin(o *node.Options, rejoin bool, log *zap.Logger) error {
	path := filepath.Join(o.DataDir, leftFile)
	_, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case rejoin || isMember(o.DataDir):
		return os.Remove(path)
	}
	log.Info("this node has left its cluster and won't rejoin until you run `botnode setup` or `botnode join`; " +
		"if you no longer need the node, stop it or remove it from its supervisor")
	o.Bootstrap = false
	o.BootstrapExpect = 0
	o.Join = nil
	return nil
}
