package demo

import (
	"context"
	"os/exec"
	"runtime"
	"time"

	"github.com/botnode/botnode/admin/api"
)

const (
	// opening is how long the demo waits for the browser to show the leader's console, before it kills the leader.
	opening = 3 * time.Second
	// looking is how long the cluster keeps running after the last scene, so that the user can explore the console.
	looking = 15 * time.Second
)

// browse opens an address in the user's browser.
func browse(url string) error {
	name := "xdg-open"
	args := []string{url}
	switch runtime.GOOS {
	case "darwin":
		name = "open"
	case "windows":
		name = "rundll32"
		args = []string{"url.dll,FileProtocolHandler", url}
	}
	cmd := exec.Command(name, args...) //nolint:noctx // the browser outlives the demo
	if err := cmd.Start(); err != nil {
		return err
	}
	go func() { _ = cmd.Wait() }() // it ends as soon as the browser has the address
	return nil
}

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
