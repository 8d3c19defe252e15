package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// describeHome says where a worker should run. active is its active copy, or the zero value.
func describeHome(s *fsm.State, b *fsm.Bot, active *fsm.Copy, now time.Time) api.WorkerHome {
	home := api.WorkerHome{IsReturning: b.Home.IsReturning, Pin: b.Home.Pin}
	if placement, _ := fsm.ParsePlacement(b.Config.Placement); len(placement.Prefer) > 0 {
		home.Nodes = placement.Prefer[0]
	}
	isAway := func(node fsm.NodeRef) bool { return !slices.Contains(home.Nodes, node.ID) }
	if slices.ContainsFunc(b.ServingNodes(), isAway) {
		candidates := home.Nodes
		if to := s.ReturnTarget(b); !to.None() { // the leader asks about no other node
			candidates = []string{to.ID}
		}
		for _, id := range candidates {
			home.Need = cmp.Or(home.Need, protocol.NeedOfHome(b, id))
		}
	}
	home.Failback = b.Config.Failback || home.Need != "" && s.ReturnsIfNeeded(b)
	if home.Failback {
		home.ReturnWaitMS = protocol.LongestReturnWait(b, now).Milliseconds()
	}
	for _, n := range b.WorkerNodes() {
		switch isHome := slices.Contains(home.Nodes, n.Node.ID); {
		case isHome && s.LacksDiscord(n.Node):
			home.Unfit = n.Node.ID + " has lost Discord, and has to reach it for a while"
		case isHome && s.HasSlowDisk(n.Node.ID):
			home.Unfit = "the disk of " + n.Node.ID + " is slow, or was a short while ago"
		case isHome && n.DiskIsFull:
			home.Unfit = "the disk of " + n.Node.ID + " is full"
		}
	}
	for _, failed := range b.FailedMoves() {
		if home.FailedMoves == nil {
			home.FailedMoves = make(map[string]string)
		}
		home.FailedMoves[failed.Node.ID] = failed.Why
	}
	if port := b.Home.Port; port.Copy == active.ID {
		home.Port = port.Number
		if port.Node != active.Node.ID {
			home.PortNode = port.Node
		}
	}
	return home
}

// workerHome reports a worker that is away from its home node, or has left the node on which it had a port.
func (f *finder) workerHome(w *api.Worker) {
	isUnknown := func(id string) bool {
		return !slices.ContainsFunc(f.Status.Nodes, func(n api.Node) bool { return n.ID == id })
	}
	homes := slices.DeleteFunc(slices.Clone(w.Home.Nodes), isUnknown)
	switch {
	case w.Node == "" || slices.Contains(homes, w.Node):
	case len(homes) > 0:
		f.workerAway(w, homes)
	case !isUnknown(w.Home.PortNode):
		f.add("worker_port_moved",
			fmt.Sprintf("give the bot a home node: `botnode config set placement=prefer:%s` "+
				"moves it back, and prefer:%s keeps it where it is", w.Home.PortNode, w.Node),
			"bot %s has left node %s: its port %d is now open on node %s instead",
			w.Bot, w.Home.PortNode, w.Home.Port, w.Node)
	}
}

func (f *finder) workerAway(w *api.Worker, homes []string) {
	home := strings.Join(homes, " or ")
	message := fmt.Sprintf("bot %s runs on node %s, away from its home node %s", w.Bot, w.Node, home)
	if w.Home.Port != 0 {
		message += fmt.Sprintf("; its port %d is open only on %s", w.Home.Port, w.Node)
	} else if w.Home.Need != "" {
		message += "; " + w.Home.Need
	}
	if w.Home.Pin == w.Node {
		f.note("worker_away", "`botnode takeover` has pinned it there; `botnode takeover --release` ends that",
			"%s", message)
		return
	}
	for _, id := range homes {
		if why, hasFailed := w.Home.FailedMoves[id]; hasFailed {
			f.add("worker_home_failed", hintWorkerOutput+"; fix the cause on "+id+", then run `botnode restart`",
				"%s; it has failed on %s", message, why)
			return
		}
	}
	if w.Home.Failback || w.Home.Need != "" {
		f.add("worker_away", returnHint(w, homes), "%s", message)
	} else {
		f.note("worker_away", returnHint(w, homes), "%s", message)
	}
}

// returnHint says when a worker returns to one of its home nodes.
func returnHint(w *api.Worker, homes []string) string {
	atHome := slices.IndexFunc(w.Copies, func(c api.WorkerCopy) bool { return slices.Contains(homes, c.Node) })
	switch {
	case w.Home.IsReturning:
		return "it returns at the next quiet moment; `botnode restart --now` ends the wait"
	case atHome >= 0 && w.Copies[atHome].Obstacle != "":
		return "it can't start on " + w.Copies[atHome].Node + " for now: " + w.Copies[atHome].ObstacleWhy
	case w.Home.Unfit != "":
		return "it can't return for now: " + w.Home.Unfit
	case !w.Home.Failback && atHome < 0:
		return "once that node is up, the bot returns at its next restart or deploy"
	case !w.Home.Failback:
		return "that node is up, and the bot returns at its next restart or deploy; `botnode restart` moves it back now"
	case atHome < 0:
		return "it returns by itself when that node is up, and can run it"
	case w.WaitingMS >= protocol.BacklogAfter.Milliseconds():
		return "it returns by itself when it has worked off its backlog; `botnode restart` moves it back now"
	}
	return "it returns by itself in up to " + age(w.Home.ReturnWaitMS) + ", at a quiet moment; " +
		"`botnode restart` moves it back now"
}
