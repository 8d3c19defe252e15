package dev

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"github.com/botnode/botnode/discord/sim"
)

func (s *session) printf(format string, args ...any) {
	s.out.Lock()
	defer s.out.Unlock()
	_, _ = fmt.Fprintf(s.o.Stdout, format, args...)
}

func (s *session) prompt() {
	if s.o.Prompt {
		s.printf("#%s> ", s.current.name)
	}
}

func (s *session) greet() {
	s.printf("The bot is connected to a simulated Discord. What you type, a user writes in #%s; \":help\" shows what else there is.\n",
		s.current.name)
	s.printf("Its console: http://%s\n", s.daemon.AdminAddr())
	if s.switches != "" {
		s.printf("At the real Discord, switch on %s on its application's page Bot.\n", s.switches)
	}
}

// follow shows what the bot does, as it happens.
func (s *session) follow(ctx context.Context) {
	l := s.lab.Discord().Ledger()
	_ = l.Wait(ctx, func() bool { // runs after every record, until ctx ends
		s.show()
		return false
	})
}

// show prints what the bot has done since the last time.
func (s *session) show() {
	l := s.lab.Discord().Ledger()
	s.out.Lock()
	defer s.out.Unlock()
	posted := l.PostedFrom(s.seen.posted)
	s.seen.posted += len(posted)
	for _, p := range posted {
		if !p.Deduped {
			s.showPosted(p)
		}
	}
	requests := l.RequestsFrom(s.seen.requests)
	s.seen.requests += len(requests)
	for _, r := range requests {
		if line := requestLine(r); line != "" {
			_, _ = fmt.Fprintln(s.o.Stdout, line)
		}
	}
	if len(requests) > 0 {
		s.showEdits()
	}
}

// componentLine formats a button or a menu with the command that operates it.
func componentLine(c sim.Component) string {
	if !c.Menu {
		return fmt.Sprintf("[%s] :click %s", c.Label, c.CustomID)
	}
	values := "VALUE"
	if len(c.Values) > 0 {
		values = strings.Join(c.Values, "|")
	}
	return fmt.Sprintf("[%s ...] :click %s %s", c.Label, c.CustomID, values)
}

// requestLine formats a request that Discord rejected, or that changed something other than by
// posting a message. It returns "" for other requests.
func requestLine(r sim.Request) string {
	done := r.Status/100 == 2
	switch {
	case done && r.Method == http.MethodGet, done && r.Bucket == "interactions.callback",
		done && r.Method == http.MethodPost && (r.Bucket == "messages.create" || r.Bucket == "webhooks.execute"):
		return ""
	}
	return fmt.Sprintf("(request %s %s: %d %s)", r.Method, r.Path, r.Status, http.StatusText(r.Status))
}

// channelsOf lists a guild's text channels.
func channelsOf(d *sim.Server, guild sim.ID) []channel {
	truth, _ := d.Truth(guild)
	var out []channel
	for _, id := range d.TextChannels(guild) {
		var o struct {
			Name string `json:"name"`
		}
		_ = json.Unmarshal(truth.Channels[id], &o) // the simulator's own JSON
		out = append(out, channel{id, o.Name})
	}
	return out
}

func (s *session) channelName(id sim.ID) string {
	for _, c := range s.channels {
		if c.id == id {
			return c.name
		}
	}
	return id.String()
}
