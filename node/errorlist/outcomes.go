package errorlist

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/events/origin"
)

// A release is compared with the one before it command by command. So a node finds out from the records of runs which
// commands work, and which leave their users waiting. It proposes only what the state doesn't know yet.

const (
	// lateAfter is how long a user may wait for the answer to a slash command. It is below fsm.SuspicionMS, so that an
	// old release which hangs too is known to be late before the verdict on the new one.
	lateAfter = 5 * time.Second
	// deferredLateAfter takes the place of lateAfter if the program has deferred the command itself. It leaves time to
	// tell the owner within a minute.
	deferredLateAfter = 30 * time.Second
	// A run that begins later than nodesDeferAfter may find a node's deferral, and then sends none of its own.
	nodesDeferAfter = 2 * time.Second
	// maxWaiting bounds the uses that are watched at one time, and forgetWaitingAfter how long one is.
	maxWaiting         = 1000
	forgetWaitingAfter = 10 * time.Minute
)

// command is a slash command or another handler, in one release of a bot.
type command struct {
	bot, handler string
	release      uint64
}

// use is a run of a slash command.
type use struct {
	command
	generation, pos uint64
}

// waitingUse is a use that has had neither an answer nor an error.
type waitingUse struct {
	event story.Event
	run   story.Run // only what names the code
	since time.Time
	// isDeferred means that the program has promised an answer.
	isDeferred bool
	// isLate means that the outcome has been noted, and isListed that the list of errors has the use.
	isLate, isListed bool
	// isAnswered means that a late answer has come. The use stays, or its later records would pass for a quick one's.
	isAnswered bool
}

func (w *waitingUse) isOverdue(now time.Time) bool {
	if w.isDeferred {
		return now.Sub(w.since) >= deferredLateAfter
	}
	return now.Sub(w.since) >= lateAfter
}

// outcomes is what a node has seen of the bots' commands. The zero value is empty.
type outcomes struct {
	mu      sync.Mutex              // guards both maps
	news    map[command]fsm.Outcome // since the last report
	waiting map[use]*waitingUse
}

// noteOutcome takes in a run.
func (c *Collector) noteOutcome(e *story.Event, run *story.Run) {
	isOfClient := ofWorker(run) && !fsm.IsOfWorker(strings.TrimPrefix(run.Handler, fsm.ConsumerHandler))
	if e.Pos == 0 || isOfClient {
		return
	}
	cmd := command{bot: e.Bot, handler: handlerOf(e, run), release: c.releaseOf(run)}
	hasError := len(run.Caught) > 0 || (run.Err != "" && run.End != story.Rejected)
	o := &c.outcomes
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.news == nil {
		o.news = make(map[command]fsm.Outcome)
		o.waiting = make(map[use]*waitingUse)
	}
	if e.Kind == origin.Command && (ofWorker(run) || run.Command != "") {
		o.noteUse(use{cmd, e.Generation, e.Pos}, e, run, hasError)
	} else if run.End == story.Done && !hasError {
		o.add(cmd, fsm.Outcome{HasWorked: true})
	}
}

// noteUse takes in a record of a slash command's run. An answer counts even if Discord refuses it. o.mu is held.
func (o *outcomes) noteUse(u use, e *story.Event, run *story.Run, hasError bool) {
	w := o.waiting[u]
	if w != nil && w.isAnswered {
		return
	}
	switch run.End {
	case story.Deferred, story.Queued, story.Notified, story.DeadMenu, story.Unanswered: // no work of the program
		return
	case story.Running, story.Done, story.Late, story.Rejected:
	default: // the run has failed, or its process has ended
		delete(o.waiting, u)
		return
	}
	if hasError {
		delete(o.waiting, u)
		return
	}
	if hasAnswered(run) {
		isLate := w != nil && w.isOverdue(time.Now())
		o.add(u.command, fsm.Outcome{HasWorked: true, IsLate: isLate})
		if isLate {
			w.isAnswered = true
		} else {
			delete(o.waiting, u)
		}
		return
	}
	if w == nil && run.End != story.Late && len(o.waiting) < maxWaiting {
		code := story.Run{Handler: run.Handler, Command: run.Command, Release: run.Release, Commit: run.Commit}
		w = &waitingUse{event: *e, run: code, since: time.Now().Add(-run.Took)}
		w.isDeferred = run.Began.Sub(e.At) >= nodesDeferAfter
		o.waiting[u] = w
	}
	if w != nil && slices.ContainsFunc(run.Requests, func(q story.Request) bool { return q.Deferral }) {
		w.isDeferred = true
	}
}

// hasAnswered reports whether a run has sent an answer, or has committed one that is sent after it.
func hasAnswered(run *story.Run) bool {
	isSent := func(q story.Request) bool { return q.Answer }
	isAnnounced := func(t story.Timer) bool { return strings.HasPrefix(t.Name, story.AnswerTimer+"/") }
	return slices.ContainsFunc(run.Requests, isSent) || slices.ContainsFunc(run.Timers, isAnnounced)
}

// add notes the outcome of a run. o.mu is held.
func (o *outcomes) add(cmd command, news fsm.Outcome) {
	news.Handler = cmd.handler
	news.Release = cmd.release
	o.news[cmd] = o.news[cmd].After(news)
}

// take returns the news since its last call, and the overdue uses of each command.
func (o *outcomes) take(now time.Time) (news map[command]fsm.Outcome, overdue map[command][]*waitingUse) {
	o.mu.Lock()
	defer o.mu.Unlock()
	overdue = make(map[command][]*waitingUse)
	for u, w := range o.waiting {
		switch {
		case now.Sub(w.since) >= forgetWaitingAfter:
			delete(o.waiting, u)
		case w.isOverdue(now) && !w.isAnswered:
			overdue[u.command] = append(overdue[u.command], w)
			if !w.isLate {
				w.isLate = true
				o.add(u.command, fsm.Outcome{IsLate: true})
			}
		}
	}
	news = maps.Clone(o.news)
	clear(o.news)
	return news, overdue
}

// restore puts back news that the cluster hasn't taken.
func (o *outcomes) restore(bot string, unsent []fsm.Outcome) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, old := range unsent {
		cmd := command{bot: bot, handler: old.Handler, release: old.Release}
		if newer, exists := o.news[cmd]; exists {
			old = old.After(newer)
		}
		o.news[cmd] = old
	}
}

// forget drops the uses, which name users and guilds.
func (o *outcomes) forget() {
	o.mu.Lock()
	defer o.mu.Unlock()
	clear(o.waiting)
}

// reportOutcomes proposes the outcomes that the state lacks, and lists the uses of the commands that have fallen
// silent. c.reporting is held.
func (c *Collector) reportOutcomes(ctx context.Context) {
	news, overdue := c.outcomes.take(time.Now())
	unknown := make(map[string][]fsm.Outcome)
	var silent [][]*waitingUse
	c.State.View(func(s *fsm.State) {
		if !s.Allows(new(fsm.NoteOutcomes)) {
			return
		}
		for cmd, o := range news {
			if b := s.Bot(cmd.bot); b != nil {
				if known := b.Outcome(cmd.handler, cmd.release); known.After(o) != known {
					unknown[cmd.bot] = append(unknown[cmd.bot], o)
				}
			}
		}
		for cmd, uses := range overdue {
			isOther := func(release uint64) bool { return release != cmd.release }
			b := s.Bot(cmd.bot)
			if b != nil && !news[cmd].HasWorked && b.HasFallenSilent(cmd.handler, cmd.release, isOther) {
				silent = append(silent, uses)
			}
		}
	})
	for _, uses := range silent {
		c.listSilence(uses)
	}
	for bot, all := range unknown {
		if _, err := c.command(ctx, &fsm.NoteOutcomes{Bot: bot, Outcomes: all}); err != nil {
			c.outcomes.restore(bot, all)
		}
	}
}

// listSilence adds the overdue uses of a command to the list of errors, once they are those of several users. Fewer
// may only be slow, as after a start.
func (c *Collector) listSilence(uses []*waitingUse) {
	users := make(map[discord.Snowflake]bool)
	for _, w := range uses {
		users[w.event.User] = true
	}
	if len(users) < fsm.SeveralUsers {
		return
	}
	for _, w := range uses {
		if w.isListed {
			continue
		}
		w.isListed = true
		title := origin.TypedCommand(handlerOf(&w.event, &w.run)) + " answers nobody, though earlier code did"
		f := failure{kind: api.ErrorUnanswered, title: title, cause: title, isOfListener: true}
		run := w.run
		run.Began = time.Now()
		c.add(w.event.Bot, c.groupOf(f, &story.Record{Event: w.event}, &run))
	}
}
