package controller

import (
	"net"
	"net/http"
	"net/netip"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/network/authlimit"
	"github.com/botnode/botnode/proxy/clients"
)

// The add-on, botnode's code inside a worker's library, puts the key into each request for the node. A library without
// an add-on leaves it out wherever Discord asks for no bot token. This file finds the sender of such a request: by the
// interaction's token in its path, or by its source.

// source is where a connection comes from, and where it arrives. A copy's connections have the same source as its
// supervisor's link. The listener's address is part of it, so that a reverse proxy on the node's machine, which
// forwards the requests of strangers, doesn't pass for the node's own worker.
type source struct {
	network  netip.Prefix
	listener string
}

func sourceOf(r *http.Request) source {
	s := source{network: authlimit.NetOf(r.RemoteAddr)}
	if local, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr); ok {
		s.listener = local.String()
	}
	return s
}

// Answerer is the program that a request with an interaction's token is taken to come from.
type Answerer struct {
	clients.Client
	Interaction deferral.Interaction
	// IsAtSource means that the program has no add-on, and that the request comes from its source.
	IsAtSource bool
}

// FindAnswerer returns the sender of a request that has no key, but the token of an interaction that this node knows.
// That is the copy which has got the interaction. If that copy has ended, it is the one that ProgramAt finds, since a
// program may store a token, and use it after a restart.
func (h *Host) FindAnswerer(r *http.Request, token string) (a Answerer, ok bool) {
	from := sourceOf(r)
	h.viewLocked(func(s *fsm.State) {
		for _, bot := range s.BotNames() {
			in := h.protocol.Interaction(s, bot, token)
			if in == nil {
				continue
			}
			a.Interaction = in.Interaction
			if c := h.copies[in.RunnerID()]; c != nil {
				a.Client = c.client()
				a.IsAtSource = c.sendsWithoutKeyFrom(from)
				ok = true
				return
			}
			a.Client, ok = h.programAt(from, bot)
			a.IsAtSource = ok
			return
		}
	})
	return a, ok
}

// ProgramAt returns a copy without an add-on, or else an exec, that runs where a request comes from.
func (h *Host) ProgramAt(r *http.Request) (c clients.Client, ok bool) {
	h.locked(func() { c, ok = h.programAt(sourceOf(r), "") })
	return c, ok
}

// programAt is ProgramAt for the programs of one bot, or of any if bot is "". Nothing tells which of several
// programs has sent the request. So it takes a stopping copy, whose requests may be refused, only if there is no other
// program. Host.mu is held.
func (h *Host) programAt(from source, bot string) (clients.Client, bool) {
	isOfBot := func(name string) bool { return bot == "" || name == bot }
	var serving, stopping *Copy
	for _, c := range h.copies {
		if !isOfBot(c.ref.Bot) || !c.sendsWithoutKeyFrom(from) {
			continue
		}
		if c.haltedAt.IsZero() {
			serving = newerOf(serving, c)
		} else {
			stopping = newerOf(stopping, c)
		}
	}
	if serving != nil {
		return serving.client(), true
	}
	for _, exec := range h.execs {
		if from == h.ownSource && isOfBot(exec.Bot) {
			return exec, true
		}
	}
	if stopping != nil {
		return stopping.client(), true
	}
	return clients.Client{}, false
}

// newerOf returns the copy that was added later. a may be nil. Host.mu is held.
func newerOf(a, b *Copy) *Copy {
	if a == nil || b.addedAt.After(a.addedAt) {
		return b
	}
	return a
}

// sendsWithoutKeyFrom reports whether the copy is a worker's, has no add-on, and runs at a source. Host.mu is held.
func (c *Copy) sendsWithoutKeyFrom(from source) bool {
	return c.supervisor != nil && c.supervisor.source == from && c.worker.LacksAddon()
}
