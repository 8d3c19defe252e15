package node

import (
	"path/filepath"
	"time"

	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/storage/recordfile"
	"github.com/botnode/botnode/node/report"
	"github.com/botnode/botnode/node/why"
)

// openStories opens the node's store of stories, which tell what became of events. The store is closed only after all
// components that write to it.
func (n *Node) openStories() {
	o := story.Options{
		Limits: *n.o.Stories, Folder: recordfile.Dir(filepath.Join(n.o.DataDir, why.StoriesDir)),
		Cipher: n.dataKey.AEAD("stories"), Node: n.o.ID, Version: n.o.Version, Log: n.log,
	}
	if n.o.Memory != nil {
		o.Folder = n.o.Memory.stories
	}
	if n.ClusterID() != "" {
		o.Ran = report.LastAnswered(n.o.stateDir())
		if o.Ran.IsZero() {
			o.Ran = time.Unix(0, 0) // the node has run before, but it isn't known when
		}
	}
	n.stories = why.OpenStories(o, n.Replica, n.peers)
	n.record = n.stories.Recorder()
	n.cleanups.Add("stories", func() error {
		n.stories.Close(n.killed)
		return nil
	})
}

// Recorder returns the recorder for this node's stories.
func (n *Node) Recorder() story.Recorder { return n.record }

// Stories returns the node's store of stories, which can also search those of the whole cluster.
func (n *Node) Stories() *why.Stories { return n.stories }
