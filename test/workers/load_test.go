//go:build workers && linux

package workers

import (
	"context"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// repeat calls step at a rate until the function that it returns is called. Steps that are late are made up for.
func (s *site) repeat(perSecond int, step func(i int) error) (stop func()) {
	ctx, cancel := context.WithCancel(s.T.Context())
	var wg sync.WaitGroup
	began := time.Now()
	wg.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-ctx.Done():
				return
			case <-time.After(time.Until(began.Add(time.Duration(i) * time.Second / time.Duration(perSecond*s.speed)))):
			}
			if err := step(i); err != nil {
				s.T.Errorf("the load has ended at step %d: %v", i, err)
				return
			}
		}
	})
	stop = func() {
		cancel()
		wg.Wait()
	}
	s.T.Cleanup(stop)
	return stop
}

// question is something that a user has asked of the bot.
type question struct {
	at          time.Time
	id, channel sim.ID
	answers     []sim.Posted // those that Discord shows
	taken       bool         // for a change
}

// load is questions at a rate, and their answers.
type load struct {
	*site
	stop func()
	// answered returns the number of the question that a message answers, or -1.
	answered func(questions []question, p sim.Posted) int

	mu        sync.Mutex // guards what follows
	questions []question
	posted    int // how much of the ledger has been read
}

// ask starts the load. Its questions go to each channel in turn.
func (l *load) ask(perSecond int, ask func(i int, channel sim.ID) (sim.ID, error)) *load {
	l.stop = l.repeat(perSecond, func(i int) (err error) {
		l.mu.Lock()
		defer l.mu.Unlock()
		q := question{at: time.Now(), channel: l.channels[i%len(l.channels)]}
		q.id, err = ask(i, q.channel)
		l.questions = append(l.questions, q)
		return err
	})
	return l
}

// say writes a message, and returns its id.
func (s *site) say(m sim.Say) (sim.ID, error) {
	said, err := s.Sim.Say(m)
	if err != nil {
		return 0, err
	}
	return said.ID, nil
}

// messages starts 50 messages a second, which the bots in testdata answer.
func (s *site) messages() *load { return s.numbered(50, "echo") }

// numbered starts messages "!VERB NUMBER", whose answers begin with "VERB NUMBER".
func (s *site) numbered(perSecond int, verb string) *load {
	l := &load{site: s, posted: len(s.Sim.Ledger().PostedFrom(0)), answered: func(_ []question, p sim.Posted) int {
		number, _, _ := strings.Cut(strings.TrimPrefix(p.Content, verb+" "), " ")
		i, err := strconv.Atoi(number)
		if err != nil {
			return -1
		}
		return i
	}}
	return l.ask(perSecond, func(i int, channel sim.ID) (sim.ID, error) {
		return s.say(sim.Say{Channel: channel, Content: fmt.Sprintf("!%s %d", verb, i)})
	})
}

// commands starts uses of a slash command.
func (s *site) commands(perSecond int, name string, options ...map[string]any) *load {
	numbers := map[sim.ID]int{}
	l := &load{site: s, answered: func(_ []question, p sim.Posted) int {
		if i, known := numbers[p.Interaction]; known {
			return i
		}
		return -1
	}}
	return l.ask(perSecond, func(i int, channel sim.ID) (sim.ID, error) {
		use := sim.Interact{Channel: channel, User: s.user(i, channel), Name: name, Options: options}
		used, err := s.Sim.Interact(use)
		if err != nil {
			return 0, err
		}
		numbers[used.ID] = i
		return used.ID, nil
	})
}

// user has the members of a channel's guild take turns, since bots limit how often one may ask.
func (s *site) user(i int, channel sim.ID) sim.ID {
	guild, _ := s.Sim.ChannelGuild(channel)
	members := s.Sim.Members(guild)
	return members[i%len(members)]
}

// read returns the questions so far, with their answers.
func (l *load) read() []question { return l.askedAfter(time.Time{}) }

// askedAfter is read for the recent questions. A wait that copied all questions at each poll would take ever more of
// the processors from the bot.
func (l *load) askedAfter(from time.Time) []question {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.Sim.Ledger().PostedFrom(l.posted) {
		l.posted++
		if i := l.answered(l.questions, p); i >= 0 && !p.Deduped {
			l.questions[i].answers = append(l.questions[i].answers, p)
		}
	}
	first := sort.Search(len(l.questions), func(i int) bool { return l.questions[i].at.After(from) })
	return slices.Clone(l.questions[first:])
}

// take returns a question that at least so many have followed, and each only once. It is zero if there is none.
func (l *load) take(followed int) question {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := len(l.questions) - 1 - followed; i >= 0; i-- {
		if q := &l.questions[i]; !q.taken {
			q.taken = true
			return *q
		}
	}
	return question{}
}

// served waits for the answer to a question that is asked after a time from now.
func (l *load) served(after time.Duration) {
	l.T.Helper()
	from := time.Now().Add(after)
	wait.Within(l.T, "the bot answers", wait.Patience+after, func() error {
		for _, q := range l.askedAfter(from) {
			if len(q.answers) > 0 {
				return nil
			}
		}
		return fmt.Errorf("nothing that was asked since %s has an answer", from.Format(time.StampMilli))
	})
}

// shown returns nil if each question has that many answers.
func shown(questions []question, answers int) error {
	var lost, doubled []string
	for i, q := range questions {
		name := fmt.Sprintf("%d at %s", i, q.at.Format(time.StampMilli))
		if len(q.answers) < answers {
			lost = append(lost, name)
		} else if len(q.answers) > answers {
			doubled = append(doubled, name)
		}
	}
	if len(lost)+len(doubled) == 0 {
		return nil
	}
	return fmt.Errorf("of %d questions %d lack an answer %q, and %d have too many %q",
		len(questions), len(lost), lost[:min(5, len(lost))], len(doubled), doubled[:min(5, len(doubled))])
}
