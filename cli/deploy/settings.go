package deploy

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/setup/pm2"
	"github.com/botnode/botnode/cli/start"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// This file tells the user of edits to files of settings that a deploy doesn't bring into effect. envfile.go does
// that for .env.

// warnOfUnsentSettings names the ignored files of settings that the user has edited, and that the bot doesn't get. A
// difference alone isn't enough: the bot may write such a file itself, and a put would then destroy its data.
func (r *rollout) warnOfUnsentSettings(ctx context.Context, plan *Plan) {
	if isFirstDeploy(&r.list) { // the plan has offered to send them
		return
	}
	var replicated []string
	for _, name := range r.packed.IgnoredSettings() {
		switch {
		case name == start.EnvFile, name == pm2.FindFile(r.packed.Dir), slices.Contains(plan.Secrets, name):
		case !r.wasEditedSinceLastDeploy(name):
		case fileset.Covers(r.packed.Replicated, name):
			replicated = append(replicated, name)
		default:
			r.Warnf("%[1]s was edited, but git ignores it, so a deploy doesn't send it; "+
				"`botnode files put %[1]s` does\n", terminal.Visible(name))
		}
	}
	for _, name := range r.differingFromCluster(ctx, replicated) {
		r.Warnf("this %[1]s differs from the cluster's, and a deploy doesn't send it; `botnode files put %[1]s` does\n",
			terminal.Visible(name))
	}
}

// differingFromCluster returns those of the folder's files of which the cluster has other contents. It returns none
// after an error, since a missing warning must not stop a deploy.
func (r *rollout) differingFromCluster(ctx context.Context, names []string) []string {
	if len(names) == 0 {
		return nil
	}
	local, err := r.packed.Load(names)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, remote.AnswerWait)
	defer cancel()
	inCluster, _ := r.Client.Files().Sums(ctx)
	return replacedBy(local, inCluster.Files)
}

// warnOfEcosystemFile warns of an edit of pm2's file, from which only `botnode setup` has taken the settings.
func (r *rollout) warnOfEcosystemFile(base *api.ReleaseSums) {
	name := pm2.FindFile(r.packed.Dir)
	if name == "" || isFirstDeploy(&r.list) {
		return
	}
	isEdited := r.wasEditedSinceLastDeploy(name)
	if sent := r.packed.Set.Get(name); sent != nil { // a new checkout changes a file's time, but not its sum
		isEdited = !slices.Contains(base.Sums, sent.Sum().String())
	}
	if isEdited {
		r.Warnf("%s has changed, but a deploy applies nothing of it; "+
			"`botnode env set` changes variables, and `botnode config set` limits and restarts\n",
			terminal.Visible(name))
	}
}

func (r *rollout) wasEditedSinceLastDeploy(name string) bool {
	info, err := os.Stat(filepath.Join(r.packed.Dir, filepath.FromSlash(name)))
	return err == nil && info.ModTime().UnixMilli() > newestRelease(&r.list).CreatedMS
}
