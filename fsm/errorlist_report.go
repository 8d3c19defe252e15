package fsm

import "slices"

// maxErrorReports is how many IDs of reports are remembered, in order to recognize a repeat.
const maxErrorReports = 256

// botErrors is a bot's list of errors in the state. Its slices are never changed in place.
type botErrors struct {
	list    ErrorList
	reports []uint64 // the IDs of the last reports
	sum     Digest
}

// Errors returns the bot's list of errors.
func (b *Bot) Errors() ErrorList { return b.errors.list }

func (e *botErrors) set(list ErrorList) {
	e.list = list
	e.sum = e.digest()
}

// ReportErrors adds the errors that a node has seen to a bot's list of errors. It also marks the groups of which the
// bot's owner was alerted.
//
// Guard: ID, a random number, isn't the ID of a recent report. With Loss, the state still has that loss.
type ReportErrors struct {
	Bot string
	ID  uint64
	// Erased is the number of the last erasure that the node had carried out before it saw these errors. If there has
	// been a later erasure, the errors are counted, but their data about users and guilds is dropped.
	Erased  uint64
	Groups  ErrorList
	Alerted []string
	// Loss is the Loss.Copy of the loss whose events Groups has, or 0. The command removes that loss.
	Loss uint64
}

func (c *ReportErrors) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.ID)
	x.uint(&c.Erased)
	c.Groups.wire(x)
	x.strings(&c.Alerted)
	if x.hasMore(c.Loss != 0 || c.Groups.hasReleaseUsers()) {
		x.uint(&c.Loss)
		c.Groups.wireReleaseUsers(x)
		x.require(c.Loss != 0 || c.Groups.hasReleaseUsers(), "a report of errors names an empty loss")
	}
}

func (c *ReportErrors) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	if c.Groups.hasReleaseUsers() && !s.hasRules(RulesCanaryEvidence) {
		return needsRules(RulesCanaryEvidence)
	}
	e := &b.errors
	if slices.Contains(e.reports, c.ID) {
		return Result{Code: Old}
	}
	if c.Loss != 0 && !b.dropLoss(c.Loss) {
		return Result{Code: Old}
	}
	e.reports = append(slices.Clip(e.reports[max(len(e.reports)+1-maxErrorReports, 0):]), c.ID)
	list := e.list
	more := c.Groups
	if c.Erased < s.LastErasure() {
		more = more.Anonymous()
	}
	for _, g := range more {
		list = list.With(*g)
	}
	e.set(list.edited(func(g *ErrorGroup) bool {
		g.Alerted = g.Alerted || slices.Contains(c.Alerted, g.ID)
		return true
	}))
	return Result{}
}

// erase carries out an erasure or an expiry. The list is small enough for one step.
func (e *botErrors) erase(sc *scan) {
	if sc.n == 0 {
		e.set(e.list.Since(sc.before))
	} else {
		e.set(e.list.without(sc.Subject))
	}
}
