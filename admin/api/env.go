package api

import "context"

// Env lists the environment variables that operators have set for a bot's worker. No route returns their values.
type Env struct {
	Bot       string        `json:"bot"`
	Variables []EnvVariable `json:"variables"` // by name
}

// EnvVariable describes one environment variable of a worker.
type EnvVariable struct {
	Name  string `json:"name"`
	SetMS int64  `json:"set_ms"` // when it got its value, in Unix milliseconds
	By    string `json:"by"`     // the name of the admin token that has set it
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

// Env lists the worker's environment variables, without their values.
func (c *Client) Env(ctx context.Context) (out Env, err error) {
	return out, c.get(ctx, "/env", nil, &out)
}

// ChangeEnv changes the worker's environment variables. It doesn't wait for the restart; WorkerClient.Status shows
// its outcome.
func (c *Client) ChangeEnv(ctx context.Context, change EnvChange) (out EnvChanged, err error) {
	return out, c.post(ctx, "/env", change, &out)
}
