//go:build linux

package setup

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// stream is users who send a bot "!note 1", "!note 2" and so on, whether it answers or not. The bot stores each note.
type stream struct {
	*site
	stop func()

	mu   sync.Mutex // whoever holds it keeps the users from writing
	sent int
}

// startStream sends three commands a second. They take turns in the channels, to stay below Discord's limit for each.
// They are messages, so the bot needs the full replay to answer those of a restart.
func (s *site) startStream() *stream {
	s.run(0, "botnode config set worker_replay=all")
	return s.startStreamAsConfigured()
}

func (s *site) startStreamAsConfigured() *stream {
	ctx, cancel := context.WithCancel(s.t.Context())
	var wg sync.WaitGroup
	st := &stream{site: s, stop: func() {
		cancel()
		wg.Wait()
	}}
	guild := s.discord.GuildIDs()[1] // answers uses the first
	channels := s.discord.TextChannels(guild)
	wg.Go(func() {
		for pause.For(ctx, 300*time.Millisecond) == nil {
			st.mu.Lock()
			st.sent++
			note := sim.Say{Guild: guild, Channel: channels[st.sent%len(channels)],
				Content: fmt.Sprint("!note ", st.sent)}
			if _, err := s.discord.Say(note); err != nil {
				s.t.Error(err)
			}
			st.mu.Unlock()
		}
	})
	s.t.Cleanup(st.stop)
	return st
}

// notesAnswered counts how often Discord shows each answer, such as "note 1".
func (st *stream) notesAnswered() map[string]int {
	answers := map[string]int{}
	for _, p := range st.discord.Ledger().Posted() {
		if !p.Deduped && strings.HasPrefix(p.Content, "note ") {
			answers[p.Content]++
		}
	}
	return answers
}

// awaitAnswers asserts that each of the first n commands is answered exactly once.
func (st *stream) awaitAnswers(n int) {
	st.t.Helper()
	wait.Within(st.t, "one answer to each command", 3*wait.Patience, func() error {
		answers := st.notesAnswered()
		var wrong []string
		for i := 1; i <= n; i++ {
			if got := answers[fmt.Sprint("note ", i)]; got != 1 {
				wrong = append(wrong, fmt.Sprintf("note %d has %d", i, got))
			}
		}
		return wait.That(wrong == nil, "of %d commands, %s", n, strings.Join(wrong, ", "))
	})
}

// goesOn asserts that all commands so far, and the next five, are answered exactly once.
func (st *stream) goesOn() {
	st.t.Helper()
	st.mu.Lock()
	sent := st.sent
	st.mu.Unlock()
	st.awaitAnswers(sent + 5)
}

// between calls kill between two commands. botnode doesn't promise an answer to a command whose listener is killed.
func (st *stream) between(kill func()) {
	st.t.Helper()
	st.mu.Lock()
	defer st.mu.Unlock()
	st.awaitAnswers(st.sent)
	wait.Until(st.t, "all listeners have ended", func() bool { return st.worker().Unfinished == 0 })
	kill()
}

// end stops the users, and asserts that each command was answered and stored exactly once.
func (st *stream) end() {
	st.t.Helper()
	st.stop()
	st.awaitAnswers(st.sent)
	st.t.Logf("%d commands were answered", st.sent)
	st.counted += st.sent
	st.answers()
}
