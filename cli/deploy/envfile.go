package deploy

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/start"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/input/envfile"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/pack"
)

// explainEnvFile tells the user which values of the folder's .env the bot doesn't get, if the cluster has that file, or
// has its names as variables. It then returns .env, which needs no further note as a file that was left out.
func (r *rollout) explainEnvFile(ctx context.Context, plan *Plan) (explained []string) {
	isLeftOut := slices.ContainsFunc(r.packed.Omitted, func(o pack.Omission) bool { return o.Path == start.EnvFile })
	if !isLeftOut || slices.Contains(plan.Secrets, start.EnvFile) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, remote.AnswerWait)
	defer cancel()
	local, err := r.packed.Load([]string{start.EnvFile})
	if err != nil {
		return nil // the usual note says that it is left out
	}
	var replicated api.FileList
	if fileset.Covers(r.packed.Replicated, start.EnvFile) {
		if replicated, err = r.Client.Files().Sums(ctx); err != nil {
			return nil
		}
	}
	env, err := r.Client.Env(ctx)
	if err != nil { // the deploy reports a node that fails
		return nil
	}
	entries, _ := envfile.Decode(local.Contents(start.EnvFile).Reader()) // reading from memory can't fail
	isReplicated := slices.ContainsFunc(replicated.Files, func(f api.File) bool { return f.Path == start.EnvFile })
	differs := len(replacedBy(local, replicated.Files)) > 0
	if isReplicated && !differs {
		r.warnOfOverridden(&env, entries)
		return []string{start.EnvFile}
	}
	if differs {
		r.Warnf("this .env differs from the cluster's, and a deploy doesn't send it; `botnode files put .env` does\n")
	}
	// No route shows a variable's value, so nobody can tell here whether these have changed.
	variables := slices.DeleteFunc(entries.Names(), func(name string) bool { return !hasVariable(&env, name) })
	if len(variables) > 0 && isReplicated {
		what, cure := overriddenText(variables, r.localEnvFile())
		r.Warnf("%s\n", terminal.Visible(r.WithProgramName(what+"; "+cure)))
	} else if len(variables) > 0 {
		r.Warnf("the bot has %s from `botnode env`, not from .env; after a change there, run `botnode env import %s`\n",
			terminal.Visible(strings.Join(variables, ", ")), terminal.Visible(r.localEnvFile()))
	}
	if differs || len(variables) > 0 {
		return []string{start.EnvFile}
	}
	return nil
}

// checkSentEnvFile tells the user which values the bot doesn't get of a .env that was sent as a secret.
func (r *rollout) checkSentEnvFile(ctx context.Context, sent []string) {
	if !slices.Contains(sent, start.EnvFile) {
		return
	}
	entries, _ := envfile.Read(r.localEnvFile())         // it was read a moment ago
	if env, err := readEnv(ctx, r.AnyNode); err == nil { // without an answer, the deploy fails at its next step
		r.warnOfOverridden(&env, entries)
	}
}

func (r *rollout) warnOfOverridden(env *api.Env, entries envfile.File) {
	if names := overridden(env, entries.Names()); len(names) > 0 {
		what, cure := overriddenText(names, r.localEnvFile())
		r.Warnf("%s\n", terminal.Visible(r.WithProgramName(what+"; "+cure)))
	}
}

// localEnvFile returns the path of the folder's .env, as short as the user would type it.
func (r *rollout) localEnvFile() string {
	if here, err := os.Getwd(); err == nil && here == r.packed.Dir {
		return start.EnvFile
	}
	return filepath.Join(r.packed.Dir, start.EnvFile)
}
