package fsm

import (
	"fmt"
	"slices"
)

// The state keeps what is needed to judge a bot's new code, beside the list of errors: how each command has fared in
// each release, and the verdict. errorlist_trial.go has the rule.

const (
	// maxOutcomes bounds a bot's outcomes. The effects of commands depend on it, so all nodes must have the same.
	maxOutcomes = 2048
	// failureLastsMS is how long a release counts as failing after the last error that speaks against it.
	failureLastsMS = 60 * 60 * 1000
)

// Outcome says how a command has fared in a release.
type Outcome struct {
	// Handler is as in ErrorGroup, and Release as in ReleaseUsers.
	Handler string
	Release uint64
	// HasWorked means that a run has had no error, and has answered if it was that of a slash command.
	HasWorked bool
	// IsLate means that the last user of a slash command has had to wait too long for an answer.
	IsLate bool
}

func wireOutcomes(x codec, all *[]Outcome) {
	for o := range x.list(all, 4) {
		x.string(&o.Handler)
		x.uint(&o.Release)
		x.bool(&o.HasWorked)
		x.bool(&o.IsLate)
	}
}

// Outcome returns how a command has fared in a release. If nobody has used it there, both of its marks are false.
func (b *Bot) Outcome(handler string, release uint64) Outcome {
	for _, o := range b.outcomes {
		if o.Handler == handler && o.Release == release {
			return o
		}
	}
	return Outcome{Handler: handler, Release: release}
}

// After returns the outcome with the news of later runs added.
func (o Outcome) After(news Outcome) Outcome {
	news.HasWorked = news.HasWorked || o.HasWorked
	return news
}

// NoteOutcomes adds what a node has seen of a bot's commands. If there are too many, those that have been unchanged for
// longest are dropped.
//
// Guard: none. A repeat may bring back an IsLate that the next use of the command corrects.
type NoteOutcomes struct {
	Bot      string
	Outcomes []Outcome
}

func (c *NoteOutcomes) wire(x codec) {
	x.string(&c.Bot)
	wireOutcomes(x, &c.Outcomes)
}

func (c *NoteOutcomes) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	for _, news := range c.Outcomes {
		old := b.Outcome(news.Handler, news.Release)
		others := slices.DeleteFunc(slices.Clone(b.outcomes), func(o Outcome) bool { return o == old })
		b.outcomes = append(others[max(len(others)+1-maxOutcomes, 0):], old.After(news))
	}
	return Result{}
}

// Trial is the last trial of a bot's code that the state had to record.
type Trial struct {
	// Rev counts the changes.
	Rev uint64
	// Release is a worker's release, or the BuildNumber of Build.
	Release uint64
	// Build, Served, Began and Ends are set for a bot in Go, whose deploys the state knows nothing else of. Served
	// names the builds to compare with. The times are Unix milliseconds.
	Build       string
	Served      []string
	Began, Ends int64
	// Failure is the error that speaks against the release, or zero. IsAlerted means that the owner was told of it.
	Failure   NewError
	IsAlerted bool
}

// Code names what is judged, as in "release 8".
func (t *Trial) Code() string {
	if t.Release&buildBit != 0 {
		return "build " + t.Build
	}
	return fmt.Sprintf("release %d", t.Release)
}

func (t *Trial) wire(x codec) {
	x.uint(&t.Rev)
	x.uint(&t.Release)
	x.string(&t.Build)
	x.strings(&t.Served)
	x.int(&t.Began)
	x.int(&t.Ends)
	x.string(&t.Failure.ID)
	x.string(&t.Failure.Evidence)
	x.bool(&t.IsAlerted)
}

// PutTrial replaces a bot's Trial, and raises its Rev. It changes nothing about what runs.
//
// Guard: Trial.Rev equals the Rev of the bot's Trial.
type PutTrial struct {
	Bot   string
	Trial Trial
}

func (c *PutTrial) wire(x codec) {
	x.string(&c.Bot)
	c.Trial.wire(x)
}

func (c *PutTrial) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	if c.Trial.Rev != b.Trial.Rev {
		return Result{Code: Old}
	}
	b.Trial = c.Trial
	b.Trial.Rev++
	return Result{}
}

// NewestCode returns how the code that was deployed last is judged, and whether it is on trial at a time.
func (b *Bot) NewestCode(now int64) (t ErrorTrial, isOnTrial bool) {
	rs := &b.Releases
	if b.Trial.Build != "" && rs.Current == 0 {
		return TrialOfBuild(b.Trial.Build, b.Trial.Began, b.Trial.Served), now < b.Trial.Ends
	}
	current, _ := rs.Get(rs.Current)
	t = ErrorTrial{Release: rs.Current, Began: current.At, HasServedBefore: rs.HasServedBefore}
	return t, rs.OnTrial(rs.Current)
}

// IsFailing reports whether the newest code has the Failure of the bot's Trial, and its users have lately met that.
func (b *Bot) IsFailing(now int64) bool {
	newest, _ := b.NewestCode(now)
	i := b.errors.list.index(b.Trial.Failure.ID)
	if i < 0 || newest.Release != b.Trial.Release {
		return false
	}
	g := b.errors.list[i]
	own, _ := g.InRelease(newest.Release)
	isAnsweredNow := g.isSilence() && b.Outcome(g.Handler, newest.Release).HasWorked
	return now-own.Last < failureLastsMS && !isAnsweredNow
}
