package cli

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/pack"
)

// replacedByVariables returns .env if the release leaves it out and the cluster has variables for the bot. That file is
// then missing on purpose. The user is told if a change of the file wouldn't reach the bot.
func (r *rollout) replacedByVariables(ctx context.Context, plan *deployPlan) []string {
	if !slices.ContainsFunc(r.packed.Omitted, func(o pack.Omission) bool { return o.Path == envFile }) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	env, err := r.client.Env(ctx)
	if err != nil || len(env.Variables) == 0 { // an older node has no such route
		return nil
	}
	if slices.Contains(plan.secrets, envFile) {
		r.warnf("the variables of `botnode env list` win over those of .env; `botnode env import .env` updates them\n")
	} else if isNewerThanVariables(filepath.Join(r.packed.Dir, envFile), env.Variables) {
		r.warnf(".env has changed since the bot's variables were set; `botnode env import .env` sends it\n")
	}
	return []string{envFile}
}

func isNewerThanVariables(file string, variables []api.EnvVariable) bool {
	info, err := os.Stat(file)
	if err != nil {
		return false
	}
	changedMS := info.ModTime().UnixMilli()
	return !slices.ContainsFunc(variables, func(v api.EnvVariable) bool { return v.SetMS >= changedMS })
}
