package node

import (
	"context"
	"path/filepath"

	"github.com/botnode/botnode/internal/storage/recordfile"
	"github.com/botnode/botnode/internal/workerfiles/versions"
	"github.com/botnode/botnode/node/filehistory"
)

// UploadFiles keeps the workers' newest files in the bucket of the backups, until ctx ends. tried gets the result of
// each attempt.
func (n *Node) UploadFiles(ctx context.Context, tried func(error)) {
	leads := func() (term uint64, leads bool) { return n.raft.Load().Established() }
	u := filehistory.Uploader{
		Schedule: n.o.Backup, State: n.Replica, ClusterID: n.ClusterID, Leads: leads, Seal: n.backups.Seal,
		Tried: tried, Log: n.log,
	}
	u.Run(ctx)
}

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
