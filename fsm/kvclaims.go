package fsm

import (
	"cmp"
	"slices"
)

// Bounds of a bot's claims. A run that doesn't fit in is only left out.
const (
	maxClaims      = 64
	maxRunsOfClaim = 1024
)

// KeyClaim says that runs of a node wait to commit: they were refused because a key had changed, or have found another
// node's claim to it. Until those runs are finished, other nodes hold back their later writes of the key, so that their
// chains don't keep the runs from ever committing.
//
// Claims are only advice to proposers: no command's effect depends on them. So they are in neither snapshots nor the
// digest, and a refused command may add one.
type KeyClaim struct {
	Key      string
	Runner   NodeRef
	FirstRun RunID
}

// claimedRuns is a claim with the runs for which it stands.
type claimedRuns struct {
	KeyClaim
	runs []RunID
}

func (c *claimedRuns) add(run RunID) {
	if len(c.runs) < maxRunsOfClaim && !slices.Contains(c.runs, run) {
		c.runs = append(c.runs, run)
	}
}

// claimKey adds a run to its node's last claim to a key. The run begins a new claim if that one's turn has come and
// another node waits, since the turn might otherwise never end.
func (b *Bot) claimKey(d *Done, key string) {
	b.forgetClaims()
	var first, own, last *claimedRuns
	for _, c := range b.claims {
		if c.Key != key {
			continue
		}
		first = cmp.Or(first, c)
		last = c
		if c.Runner == d.Runner {
			own = c
			if slices.Contains(c.runs, d.run()) {
				return
			}
		}
	}
	mayJoin := own != nil && (own != first || own == last)
	if mayJoin {
		own.add(d.run())
	} else if len(b.claims) < maxClaims {
		claim := KeyClaim{Key: key, Runner: d.Runner, FirstRun: d.run()}
		b.claims = append(b.claims, &claimedRuns{KeyClaim: claim, runs: []RunID{d.run()}})
	}
}

// joinClaims adds a link that was refused for its predecessors to their claims. Otherwise the next node would begin as
// soon as the first link has committed, and break the rest of the chain.
func (b *Bot) joinClaims(d *Done) {
	for _, c := range b.claims {
		if slices.ContainsFunc(d.Link.After, func(run RunID) bool { return slices.Contains(c.runs, run) }) {
			c.add(d.run())
		}
	}
}

// forgetClaims removes the finished runs at the start of each claim, and the claims that have no others.
func (b *Bot) forgetClaims() {
	b.claims = slices.DeleteFunc(b.claims, func(c *claimedRuns) bool {
		for len(c.runs) > 0 && !b.isLeftTo(c.Runner, c.runs[0]) {
			c.runs = c.runs[1:]
		}
		return len(c.runs) == 0
	})
}

// isLeftTo reports whether a node has yet to finish a run.
func (b *Bot) isLeftTo(runner NodeRef, run RunID) bool {
	e := b.unfinished(run)
	return e != nil && e.Runner == runner
}

// stands reports whether a claim's node has yet to finish one of its runs.
func (b *Bot) stands(c *claimedRuns) bool {
	return slices.ContainsFunc(c.runs, func(run RunID) bool { return b.isLeftTo(c.Runner, run) })
}

// ClaimStands reports whether a claim's node has yet to finish one of its runs.
func (b *Bot) ClaimStands(claim KeyClaim) bool {
	return slices.ContainsFunc(b.claims, func(c *claimedRuns) bool { return c.KeyClaim == claim && b.stands(c) })
}

// ClaimsAhead returns the claims of other nodes that have precedence over a run, the oldest first. Those are the ones
// before the first claim that has the run, whatever its key. So the runs of the oldest claim wait for no other node,
// and two nodes never wait for each other.
func (b *Bot) ClaimsAhead(runner NodeRef, run RunID) (ahead []KeyClaim, isInClaim bool) {
	for _, c := range b.claims {
		if c.Runner == runner && slices.Contains(c.runs, run) {
			return ahead, true
		}
		if c.Runner != runner && b.stands(c) {
			ahead = append(ahead, c.KeyClaim)
		}
	}
	return ahead, false
}
