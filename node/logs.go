package node

import (
	"path/filepath"

	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/internal/storage/recordfile"
	"github.com/botnode/botnode/node/logs"
)

// openLogs opens the node's store of its workers' output.
func (n *Node) openLogs() {
	o := logs.Options{
		Options: botlog.Options{
			Limits: *n.o.Logs, Folder: recordfile.Dir(filepath.Join(n.o.DataDir, logs.Dir)),
			Cipher: n.dataKey.AEAD("logs"), Log: n.log,
		},
		InCluster: n.ClusterID() != "", State: n.Replica, Peers: n.peers, Secrets: n.outputSecrets, Hide: n.Hide,
	}
	if n.o.Memory != nil {
		o.Folder = n.o.Memory.logs
	}
	n.logs = logs.Open(o)
	n.cleanups.Add("logs", func() error {
		n.logs.Close(n.killed)
		return nil
	})
}

// outputSecrets returns the secrets that `botnode logs` hides, besides those of Node.Hide. It is called for each
// batch of lines, and never in a view of the state.
func (n *Node) outputSecrets() []string {
	return append(n.bots.Tokens(), n.o.Secrets...)
}

// OutputRecorder returns the function that takes what a bot's worker prints; nil if the node keeps no output.
func (n *Node) OutputRecorder() func(bot string, lines ...botlog.Line) { return n.logs.Recorder() }
