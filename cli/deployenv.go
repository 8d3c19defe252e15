package cli

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/input/envfile"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/pack"
)

// explainEnvFile tells the user which values of the folder's .env the bot doesn't get, if the cluster has that file, or
// has its names as variables. It then returns .env, which needs no further note as a file that was left out.
func (r *rollout) explainEnvFile(ctx context.Context, plan *deployPlan) (explained []string) {
	isLeftOut := slices.ContainsFunc(r.packed.Omitted, func(o pack.Omission) bool { return o.Path == envFile })
	if !isLeftOut || slices.Contains(plan.secrets, envFile) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	local, err := r.packed.Load([]string{envFile})
	if err != nil {
		return nil // the usual note says that it is left out
	}
	var replicated api.FileList
	if fileset.Covers(r.packed.Replicated, envFile) {
		if replicated, err = r.client.Files().Sums(ctx); err != nil {
			return nil
		}
	}
	env, err := r.client.Env(ctx)
	if err != nil { // the deploy reports a node that fails
		return nil
	}
	entries, _ := envfile.Decode(local.Contents(envFile).Reader()) // reading from memory can't fail
	isReplicated := slices.ContainsFunc(replicated.Files, func(f api.File) bool { return f.Path == envFile })
	differs := len(replacedBy(local, replicated.Files)) > 0
	if isReplicated && !differs {
		r.warnOfOverridden(&env, entries)
		return []string{envFile}
	}
	if differs {
		r.warnf("this .env differs from the cluster's, and a deploy doesn't send it; `botnode files put .env` does\n")
	}
	// No route shows a variable's value, so nobody can tell here whether these have changed.
	variables := slices.DeleteFunc(entries.Names(), func(name string) bool { return !hasVariable(&env, name) })
	if len(variables) > 0 && isReplicated {
		what, cure := overriddenText(variables, r.localEnvFile())
		r.warnf("%s\n", visible(r.withProgramName(what+"; "+cure)))
	} else if len(variables) > 0 {
		r.warnf("the bot has %s from `botnode env`, not from .env; after a change there, run `botnode env import %s`\n",
			visible(strings.Join(variables, ", ")), visible(r.localEnvFile()))
	}
	if differs || len(variables) > 0 {
		return []string{envFile}
	}
	return nil
}

// checkSentEnvFile tells the user which values the bot doesn't get of a .env that was sent as a secret.
func (r *rollout) checkSentEnvFile(ctx context.Context, sent []string) {
	if !slices.Contains(sent, envFile) {
		return
	}
	entries, _ := envfile.Read(r.localEnvFile()) // it was read a moment ago
	if env, err := r.readEnv(ctx); err == nil {  // without an answer, the deploy fails at its next step
		r.warnOfOverridden(&env, entries)
	}
}

func (r *rollout) warnOfOverridden(env *api.Env, entries envfile.File) {
	if names := overridden(env, entries.Names()); len(names) > 0 {
		what, cure := overriddenText(names, r.localEnvFile())
		r.warnf("%s\n", visible(r.withProgramName(what+"; "+cure)))
	}
}

// localEnvFile returns the path of the folder's .env, as short as the user would type it.
func (r *rollout) localEnvFile() string {
	if here, err := os.Getwd(); err == nil && here == r.packed.Dir {
		return envFile
	}
	return filepath.Join(r.packed.Dir, envFile)
}
