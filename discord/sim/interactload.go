package sim

import "fmt"

// interactionLoad returns the function that sends event i of an "interaction" load.
func (s *Server) interactionLoad(l *Load) (func(i int), error) {
	in := Interact{Name: "ping"}
	if l.Interact != nil {
		in = *l.Interact
	}
	if in.Type == 0 && in.Name == "" {
		return nil, fmt.Errorf("%w: command name is required", ErrLoad)
	}
	if next, ok := s.nthInteraction(in, 0, l.Users); in.Guild|in.Channel|in.User != 0 && !ok {
		return nil, fmt.Errorf("%w: channel %v, guild %v or member %v not found",
			ErrLoad, next.Channel, next.Guild, next.User)
	}
	return func(i int) {
		if next, ok := s.nthInteraction(in, i, l.Users); ok {
			_, _ = s.Interact(next)
		}
	}, nil
}

// nthInteraction fills in the user and channel of event i. It returns false if either doesn't exist.
func (s *Server) nthInteraction(in Interact, i, users int) (Interact, bool) {
	w := s.world
	w.mu.Lock()
	defer w.mu.Unlock()
	var g *guild
	switch {
	case in.Channel != 0:
		g = w.owner[in.Channel]
	case in.Guild != 0:
		g = w.guildOf(in.Guild)
		if g != nil && len(g.text) > 0 {
			in.Channel = g.text[i%len(g.text)]
		}
	default:
		g, in.Channel = s.slot(i)
	}
	if g == nil || in.Channel == 0 {
		return in, false
	}
	if in.User == 0 {
		if users > 0 {
			i %= users
		}
		in.User = g.members.author(i)
	}
	_, found := g.members.get(in.User)
	return in, found
}
