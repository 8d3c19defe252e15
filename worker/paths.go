package worker

import (
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// ReplicatedPaths returns the paths that are replicated now, relative to the bot's folder. Those of a copy's
// start are in Place.Files.
func ReplicatedPaths(c Cluster, settings *link.Settings) (paths []string) {
	c.View(func(s *fsm.State) { paths = s.ReplicatedPaths(settings.Bot, settings.Files) })
	return paths
}
