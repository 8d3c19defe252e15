package fsm

// An exec may name its release, as the reverse of a migration has to: that belongs to a release which has been rolled
// back. The worker's files can be in only one release's folder, so such an exec always stops the worker.

// ExecNodeIn is ExecNode for an exec that names its release. The node needn't have installed that release.
func (w *Worker) ExecNodeIn(release uint64) (NodeRef, Result) {
	if release != 0 && w.Releases.find(release) == nil {
		return NodeRef{}, noRelease
	}
	return w.execNode(ExecAlone, func(n *WorkerNode) (ObstacleKind, string) {
		if release != 0 && n.AcceptsDeploys {
			return NoObstacle, ""
		}
		return n.obstacleFor(release)
	})
}

// execObstacle says why the node of an exec that stops the worker lacks the exec's release, or returns NoObstacle. A
// release that is no longer kept is no obstacle: nothing installs it, so the exec fails at its start.
func (w *Worker) execObstacle(e Exec) (ObstacleKind, string) {
	if e.Mode != ExecAlone || w.Releases.find(e.Release) == nil {
		return NoObstacle, ""
	}
	n, _ := w.WorkerNode(e.Node)
	return n.obstacleFor(e.Release)
}

// ExecInRelease is StartExec for an exec that names its release.
//
// Guard: Bot.ExecNodeIn returns the exec's node. A late repeat runs nothing, as with StartExec.
type ExecInRelease struct {
	ExecRef
	Release uint64
}

func (c *ExecInRelease) wire(x codec) {
	c.ExecRef.wire(x)
	x.uint(&c.Release)
}

func (c *ExecInRelease) apply(s *State) Result {
	return s.changeWorker(c.Bot, func(b *Bot) Result {
		if _, repeat := b.Exec(c.ID, c.Node); repeat {
			return Result{}
		}
		node, res := b.ExecNodeIn(c.Release)
		if res.Code == OK {
			res = b.addExec(Exec{ID: c.ID, Node: c.Node, Release: c.Release, Mode: ExecAlone}, node)
		}
		if res.Code == OK && c.Release != b.Releases.Current {
			// A node deletes a release that it no longer needs without reporting that. So it has to report anew.
			n, _ := b.WorkerNode(node)
			b.setInstall(n, c.Release, Install{Seq: n.Installs[c.Release].Seq})
		}
		return res
	})
}
