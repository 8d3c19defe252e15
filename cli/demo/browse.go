package demo

import (
	"context"
	"time"

	"github.com/botnode/botnode/admin/api"
)

const (
	// opening is how long the demo waits for the browser to show the leader's console, before it kills the leader.
	opening = 3 * time.Second
	// looking is how long the cluster keeps running after the last scene, so that the user can explore the console.
	looking = 15 * time.Second
)

// open shows the console of the node that is about to be killed.
func (s *show) open(ctx context.Context) error {
	if s.browse == nil {
		return nil
	}
	st, err := s.c.waitStatus(ctx, s.c.nodes[0], "a leader", func(st *api.Status) bool { return st.Leader != nil })
	if err != nil {
		return err
	}
	url := "http://" + s.c.byID(st.Leader.ID).http
	text := "opened this node's console in your browser: %s"
	if err := s.browse(url); err != nil {
		text = "open this node's console in a browser: %s" // this machine may have no browser
	}
	s.screen.event(time.Now(), st.Leader.ID, text, url)
	return s.wait(ctx, opening)
}

// look gives the user time to look at the console. An interrupt during that time is no error.
func (s *show) look(ctx context.Context) {
	if s.browse == nil {
		return
	}
	s.screen.event(time.Now(), "cluster", "keeps running for %s so that you can explore the console", short(looking))
	_ = s.wait(ctx, looking)
}
