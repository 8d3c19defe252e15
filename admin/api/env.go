package api

import "context"

// Env lists the environment variables that operators have set for a bot's worker. No route returns their values.
type Env struct {
	Bot       string        `json:"bot"`
	Variables []EnvVariable `json:"variables"` // by name
	// File are the names that have a value in the replicated .env, in order.
	File []string `json:"file,omitempty"`
	// Plain are the names that were marked as plain, in order. Their values aren't hidden in the bot's output.
	Plain []string `json:"plain,omitempty"`
	// OtherToken is a name in File whose value is a Discord token of the bot, but not the one with which it connects.
	OtherToken string `json:"other_token,omitempty"`
}

// EnvVariable describes one environment variable of a worker.
type EnvVariable struct {
	Name  string `json:"name"`
	SetMS int64  `json:"set_ms"` // when it got its value, in Unix milliseconds
	By    string `json:"by"`     // the name of the admin token that has set it
	// SameInFile says that the replicated .env has this name with the same value.
	SameInFile bool `json:"same_in_file,omitempty"`
}

// EnvChange asks to set and to remove environment variables, all at once.
type EnvChange struct {
	Set   map[string]string `json:"set,omitempty"`
	Unset []string          `json:"unset,omitempty"`
	// NoRestart leaves the worker's process running. The change then takes effect at its next start.
	NoRestart bool `json:"no_restart,omitempty"`
	// WaitMS bounds the restart's wait for a quiet moment; nil for the default.
	WaitMS *int64 `json:"wait_ms,omitempty"`
}

// EnvChanged is the outcome of an EnvChange.
type EnvChanged struct {
	// Version identifies the restart (see Worker.Version). It is 0 if no process is being restarted.
	Version uint64 `json:"version"`
}

// EnvMarks asks to change which values are hidden in the bot's output, by the names of variables or in a .env file.
type EnvMarks struct {
	Plain []string `json:"plain,omitempty"`
	Hide  []string `json:"hide,omitempty"`
}

// Env lists the worker's environment variables, without their values.
func (c *Client) Env(ctx context.Context) (out Env, err error) {
	return out, c.get(ctx, "/env", nil, &out)
}

// ChangeEnv changes the worker's environment variables. It doesn't wait for the restart; WorkerClient.Status shows
// its outcome.
func (c *Client) ChangeEnv(ctx context.Context, change EnvChange) (out EnvChanged, err error) {
	return out, c.post(ctx, "/env", change, &out)
}

// MarkEnv marks names as plain, or hides their values again, and returns the new list. It restarts nothing.
func (c *Client) MarkEnv(ctx context.Context, marks EnvMarks) (out Env, err error) {
	return out, c.post(ctx, "/env/marks", marks, &out)
}
