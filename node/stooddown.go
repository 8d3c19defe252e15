package node

import (
	"os"
	"path/filepath"
	"strings"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/storage/durable"
	"github.com/botnode/botnode/node/backup"
	"github.com/botnode/botnode/node/filehistory"
	"github.com/botnode/botnode/node/logs"
	"github.com/botnode/botnode/node/why"
)

// StoodDownPrefix begins the name of a stood-down folder. Such a folder in the data directory has the state of a
// cluster that this node had created by mistake, and then abandoned for an older cluster. The abandoned cluster's id
// follows the prefix.
const StoodDownPrefix = "stood-down-"

// strippedFile marks a stood-down folder whose events have been removed.
const strippedFile = "stripped"

// findStoodDown returns the names of the stood-down folders in dir. No such folder is added while the node runs.
func findStoodDown(dir string) (names []string) {
	entries, _ := os.ReadDir(dir) // a node in memory has no directory
	for _, e := range entries {
		if e.IsDir() && strings.HasPrefix(e.Name(), StoodDownPrefix) {
			names = append(names, e.Name())
		}
	}
	return names
}

// stoodDownFolders describes the stood-down folders that an operator hasn't deleted since the start.
func (n *Node) stoodDownFolders() (folders []api.StoodDownFolder) {
	for _, name := range n.stoodDown {
		dir := filepath.Join(n.o.DataDir, name)
		if _, err := os.Stat(dir); err == nil {
			_, err = os.Stat(filepath.Join(dir, strippedFile))
			folders = append(folders, api.StoodDownFolder{Name: name, Events: err != nil})
		}
	}
	return folders
}

// StripStoodDown removes the events from the stood-down folders, since no cluster runs there that would expire or erase
// them. A failure is only logged: a damaged folder must not hold up the erasure of the node's own data.
func (n *Node) StripStoodDown() {
	for _, folder := range n.stoodDownFolders() {
		if !folder.Events {
			continue
		}
		dir := filepath.Join(n.o.DataDir, folder.Name)
		if err := n.strip(dir); err != nil {
			n.log.Warn("can't remove the events of an abandoned cluster; delete its folder unless you need its store",
				zap.String("code", "stood_down_kept"), zap.String("dir", dir), zap.Error(err))
			continue
		}
		n.log.Info("removed the events of an abandoned cluster; its store, timers and files stay",
			zap.String("dir", dir))
	}
}

func (n *Node) strip(dir string) error {
	const held = "this cluster has stood down for another one that runs the same bot"
	if err := backup.StripEvents(dir, held, n.o.OutsideKeys, n.log); err != nil {
		return err
	}
	for _, name := range []string{why.StoriesDir, logs.Dir, filehistory.Dir} {
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return durable.WriteFile(dir, strippedFile, nil)
}
