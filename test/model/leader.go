package model

import (
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// establish creates the node's protocol.Leader for a new term.
func (n *node) establish(term uint64) {
	n.s.tracef("%s is established in term %d", n.ref, term)
	n.lead = protocol.NewLeader(n.s.timing, n.local())
	n.leadTerm = term
	n.lead.Stable = time.Second
	n.lead.Self = n.ref
	n.lead.Term = term
	n.lead.Permits = &n.permits
	if n.s.knobs.Await {
		n.lead.Await = []string{"c"}
		n.lead.AwaitUntil = n.local() + time.Second
	}
	for ref := range n.killed {
		n.lead.Killed(ref)
	}
	n.lead.EarlierTermsEnded(n.s.raft.verified + n.offset)
	n.planLoop(n.lead)
}

// watchLinks tells the protocol.Leader which nodes are unreachable. It does so without delay, which is the hardest
// case: a node that is cut off but still fresh then has the least time to stop.
func (n *node) watchLinks() {
	for _, m := range n.s.nodes {
		if n.s.raft.reach(m) {
			n.lead.Alive(m.ref)
		} else {
			n.lead.Unreachable(m.ref)
		}
	}
}

func (n *node) planLoop(led *protocol.Leader) {
	if n.lead != led {
		return
	}
	if n.s.knobs.Links {
		n.watchLinks()
	}
	n.plan()
	n.chores()
	n.s.on(n, 100*time.Millisecond, func() { n.planLoop(led) })
}

func (n *node) planSoon(d Time) {
	if n.lead == nil || n.planning {
		return
	}
	n.planning = true
	n.s.on(n, d, func() {
		n.planning = false
		n.plan()
	})
}

// plan steps a leader's rules. A follower only notes the changes of permits.
func (n *node) plan() {
	n.replan = false
	if n.lead == nil {
		n.m.View(func(_ uint64, s *fsm.State) { n.permits.Observe(n.local(), s) })
		return
	}
	var actions []protocol.LeaderAction
	n.m.View(func(_ uint64, s *fsm.State) { actions = n.lead.Plan(n.local(), s) })
	n.carryOutPlan(append([]protocol.LeaderAction(nil), actions...))
}

// carryOutPlan carries out a leader's actions.
func (n *node) carryOutPlan(actions []protocol.LeaderAction) {
	for _, a := range actions {
		switch a := a.(type) {
		case protocol.LeaderPropose:
			n.proposeAsLeader(a.Cmd, a.Generation, nil)
		case protocol.Announce:
			n.s.tracef("%s announces %v epoch %d to %s", n.ref, a.Shard, a.Epoch, a.To)
			n.deliver(n.s.node(a.To.ID), func(to *node) {
				to.input(to.s.index(a.Shard), protocol.Announced{Epoch: a.Epoch})
			})
		case protocol.TryAgain:
			n.deliver(n.s.node(a.To.ID), func(to *node) {
				to.input(to.s.index(a.Shard), protocol.TriedAgain{Epoch: a.Epoch})
			})
		case protocol.ReadBudget:
			n.readBudget(n.lead)
		}
	}
}

// proposeAsLeader proposes a decision of this node's protocol.Leader. The proposal goes only to the node's own log, and
// isn't forwarded, because a later leader may have reasons to decide otherwise.
func (n *node) proposeAsLeader(cmd fsm.Command, gen uint64, answer func(fsm.Result)) {
	p := command{
		bytes: fsm.Encode(gen, cmd), gen: gen, cmd: cmd, by: n.ref, term: n.leadTerm,
		decided: n.s.now, age: n.s.raft.restored[n.applied],
	}
	if n.s.knobs.Forward {
		n.s.after(n.s.between(0, 2*time.Second), func() {
			if to := n.s.raft.leader; to != nil {
				n.s.on(to, 0, func() { n.s.raft.append(to, proposal{command: p, answer: answer}) })
			}
		})
		return
	}
	if n.leadTerm == n.s.raft.term {
		n.s.raft.append(n, proposal{command: p, answer: answer})
	}
}

// reachesDiscord reports whether the node can ask Discord, or have another one ask.
func (n *node) reachesDiscord() bool {
	if n.offline <= n.s.now {
		return true
	}
	if n.isolated {
		return false
	}
	for _, m := range n.s.nodes {
		if m != n && n.s.raft.reach(m) && m.offline <= n.s.now {
			return true
		}
	}
	return false
}

func (n *node) readBudget(led *protocol.Leader) {
	n.s.on(n, n.s.between(10*time.Millisecond, 200*time.Millisecond), func() {
		if n.s.discord.out() || !n.reachesDiscord() {
			if n.lead == led {
				led.BudgetUnread(botName)
				n.planSoon(0)
			}
			return
		}
		n.proposeAsLeader(&fsm.Budget{Bot: botName, Budget: fsm.IdentifyBudget{
			Remaining: n.s.discord.remaining, Limit: 1000, MaxConcurrency: n.s.knobs.Concurrency,
		}}, n.generation(), func(r fsm.Result) {
			if r.Code == fsm.OK && n.lead == led {
				led.BudgetRead(botName)
				n.planSoon(0)
			}
		})
	})
}
