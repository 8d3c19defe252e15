package node

import (
	"path/filepath"

	"github.com/botnode/botnode/internal/storage/recordfile"
	"github.com/botnode/botnode/internal/workerfiles/versions"
	"github.com/botnode/botnode/node/filehistory"
)

// openFileHistory opens the node's history of the workers' files. It is closed only after Raft, whose entries it gets.
func (n *Node) openFileHistory() error {
	dir := filepath.Join(n.o.DataDir, filehistory.Dir)
	o := versions.Options{
		Folder: recordfile.Dir(dir), Cipher: n.dataKey.AEAD, Reach: n.o.Backup.Reach(), Log: n.log,
		Spare: func() int64 { return n.backups.Spare(n.o.DataDir) },
	}
	if n.o.Memory != nil {
		o.Folder = n.o.Memory.fileHistory
		o.Spare = o.Folder.Free
	}
	if n.ClusterID() == "" { // the indexes of another cluster's log would mean nothing
		if err := o.Folder.Clear(); err != nil {
			return err
		}
	}
	n.fileHistory = &filehistory.History{ID: n.o.ID, Store: versions.Open(o), State: n.Replica, Peers: n.peers}
	n.cleanups.Add("history of files", func() error {
		if hasOpened := n.backups != nil; hasOpened && !n.killed {
			n.fileHistory.Store.Flush()
		}
		return nil
	})
	return nil
}
