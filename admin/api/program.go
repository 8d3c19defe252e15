package api

import (
	"context"
	"net/url"
	"time"
)

// Program describes the code that a node runs for a bot.
type Program struct {
	// InGo says that the node is the bot's own binary, made with the Go framework, and that the bot has no worker.
	InGo bool `json:"in_go"`
	// Timers is nil unless the node is a Go bot's own binary.
	Timers *ProgramTimers `json:"timers,omitempty"`
}

// ProgramTimers compares a bot's pending timers with a node's program.
type ProgramTimers struct {
	// Stranded counts the timers whose function the program lacks, by that function's name.
	Stranded map[string]int `json:"stranded,omitempty"`
}

// Program describes the code that the node runs for the bot.
func (c *Client) Program(ctx context.Context) (out Program, err error) {
	return out, c.get(ctx, "/program", nil, &out)
}

// MeetRequirements adds the intents and the caches that the node's program asks for to the bot's configuration. It
// returns when all sessions have those intents, and is refused if Discord doesn't allow one.
func (c *Client) MeetRequirements(ctx context.Context) error {
	return c.post(ctx, "/program/requirements", struct{}{}, nil)
}

// NewError is a group of errors that several users have met in the node's build of a bot in Go, and that no earlier
// build has had for a day.
type NewError struct {
	ID       string `json:"id"` // as ErrorGroup.ID
	Evidence string `json:"evidence"`
}

// NewErrors judges the node's build as a worker's release is judged. trial is how long ago its deploy began, and served
// names the earlier builds to compare it with.
func (c *Client) NewErrors(ctx context.Context, trial time.Duration, served []string) (out []NewError, err error) {
	return out, c.get(ctx, "/program/new-errors", url.Values{"trial": {trial.String()}, "served": served}, &out)
}

// BuildTrial is the body of POST /v1/program/trial.
type BuildTrial struct {
	// Build is the version of the program that is being deployed. Served names the earlier ones to compare it with.
	Build  string   `json:"build"`
	Served []string `json:"served"`
	// ForMS is how long the build is on trial.
	ForMS int64 `json:"for_ms"`
}

// BeginTrial has the cluster judge a new build of a bot in Go. If the build fails, the status has a problem, and an
// alert goes out. Nothing is rolled back.
func (c *Client) BeginTrial(ctx context.Context, t BuildTrial) error {
	return c.post(ctx, "/program/trial", t, nil)
}
